package firehose

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// BenchmarkAppendToClient measures the time from the start of Archive.Append until the last of the clients has the
// block, over TLS on loopback. The clients share the server's processors.
func BenchmarkAppendToClient(b *testing.B) {
	certs, _ := member(b)
	for _, test := range []struct {
		kib, clients int
		zstd         bool
	}{{4, 1, false}, {256, 1, false}, {256, 1, true}, {256, 10, false}, {256, 100, false}} {
		b.Run(fmt.Sprintf("KiB=%d/clients=%d/zstd=%t", test.kib, test.clients, test.zstd), func(b *testing.B) {
			payload := make([]byte, test.kib<<10/2)
			_, _ = rand.NewChaCha8([32]byte{}).Read(payload)
			payload = hex.AppendEncode(nil, payload) // compresses to half

			a := openArchive(b, b.TempDir())
			head := child(genesis("main"), "", 0, 0)
			appendAll(b, a, head)
			r := serve(b, Config{Source: a, TLS: certs.API(func(string) {})})
			var clients []func() Event
			for range test.clients {
				next := pull(b, r.client(b, func(c *ClientConfig) { c.TLS, c.Compress = certs.Client("m1"), test.zstd }),
					Request{})
				next()
				clients = append(clients, next)
			}
			var took []time.Duration
			for b.Loop() {
				head = child(head, "", head.Number()-1, 0)
				head.Payload = payload
				began := time.Now()
				appendAll(b, a, head)
				for _, next := range clients {
					next()
				}
				took = append(took, time.Since(began))
			}
			slices.Sort(took)
			b.ReportMetric(took[len(took)/2].Seconds()*1000, "median-ms")
			b.ReportMetric(took[len(took)*99/100].Seconds()*1000, "p99-ms")
		})
	}
}
