package worker

import (
	"bytes"
	"iter"
	"os"
	"slices"
	"testing"
	"time"

	"roundtable/node/reader/internal/firehose"
	"roundtable/node/reader/internal/readertest"
)

// BenchmarkLatency measures the time from the write of ACCEPTED_BLOCK until a gRPC client in another process has the
// block, over TLS. Each block has 100 transactions. Its other lines are written just before, one by one and without the
// time that nodeos needs to execute them, so decoding them counts too.
func BenchmarkLatency(b *testing.B) {
	ca, chain := newCA(b), readertest.Chain{Transactions: 100}
	m := newSecureMember(b, ca, "a")
	m.job.Open = true
	m.piece(chain.Run(2, 2))
	nodeos, err := os.OpenFile(m.folder().Link(), os.O_WRONLY|os.O_APPEND, 0)
	must(b, err)
	defer nodeos.Close()
	client := m.start().client(firehose.ClientConfig{TLS: trusting(ca)})
	next, stop := iter.Pull2(client.Stream(b.Context(), firehose.Request{Start: 2}))
	defer stop()
	number := uint32(2)
	receive := func() {
		if event, err, ok := next(); !ok || err != nil || event.Number() != number {
			b.Fatalf("block %d did not arrive: %v", number, err)
		}
		number++
	}
	receive()

	var delays []time.Duration
	for b.Loop() {
		var accepted time.Time
		for line := range bytes.Lines(chain.Blocks(number, number)) {
			accepted = time.Now()
			_, err := nodeos.Write(line)
			must(b, err)
		}
		receive()
		delays = append(delays, time.Since(accepted))
	}
	slices.Sort(delays)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(delays[len(delays)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(delays[len(delays)*99/100].Seconds()*1000, "p99-ms")
}
