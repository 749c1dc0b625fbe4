package archive

import (
	"context"
	"iter"
	"net"
	"slices"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/firehose"
)

// BenchmarkMainNetStore serves 4.5 million bundles of small blocks from a store that answers in 200 ms. The store and
// the gRPC clients share the server's processors.
func BenchmarkMainNetStore(b *testing.B) {
	const head = 450_000_000
	s := &largeStore{
		memoryStore: newStore(), t: b, latency: 200 * time.Millisecond, blocks: ranges{{block.First, head - 1}},
	}
	a, err := Open(Config{Dir: b.TempDir(), openStore: func(context.Context) (backup.Store, error) { return s, nil }})
	must(b, err)
	defer func() { must(b, a.Close()) }()
	feed(b, a, mainChain(head, head+10))
	must(b, a.attempt(b.Context(), a.uploader, a.syncWithStore))
	requests := s.requests.Load()

	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	server := firehose.NewServer(firehose.Config{Source: a})
	go func() { _ = server.Serve(l) }() // the clients report a failure
	defer server.Close()
	unread := uint32(0) // each reading begins where nothing is on the shelf
	dial := func() (*firehose.Client, uint32) {
		c := firehose.NewClient(firehose.ClientConfig{Address: l.Addr().String()})
		b.Cleanup(c.Close)
		unread += 1_000_000
		return c, unread
	}
	fetch := func() float64 {
		var took []time.Duration
		for range 5 {
			c, number := dial()
			began := time.Now()
			_, err := c.ByID(b.Context(), idOf("main", number))
			must(b, err)
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		return took[len(took)/2].Seconds() * 1000
	}

	const blocks = 100_000
	for b.Loop() {
		c, first := dial()
		for _, err := range c.Final(b.Context(), first, first+blocks-1) {
			must(b, err)
		}
	}
	b.ReportMetric(float64(b.N*blocks)/b.Elapsed().Seconds(), "blocks/s")
	b.ReportMetric(float64(requests), "requests/start")
	b.ReportMetric(fetch(), "ms/fetch")
	for range 80 {
		c, first := dial()
		go readSlowly(c.Stream(b.Context(), firehose.Request{Start: int64(first)}))
	}
	time.Sleep(15 * time.Second) // until their buffers are full
	b.ReportMetric(fetch(), "ms/fetch-beside-80")
}

func readSlowly(events iter.Seq2[firehose.Event, error]) {
	for _, err := range events {
		if err != nil { // the benchmark has ended
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}
