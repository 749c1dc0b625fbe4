package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
)

// The load of one client, and the promised limits.
const (
	benchRate  = 5000 // reads per second
	benchConns = 8
	benchTime  = 20 * time.Second
	benchP99   = 20 * time.Millisecond
)

// BenchmarkAPIReads has one client read GET /cluster from the lease holder 5,000 times a second, while three managers and their nodes run on
// this machine, and reports the cost and the effect on the lease. Latencies are measured from the time a request was due, so that a stall is
// not hidden by the requests it delayed. Run it with: make bench-api.
func BenchmarkAPIReads(b *testing.B) {
	b.Run("plain", func(b *testing.B) { benchReads(b, false) })
	b.Run("TLS and token", func(b *testing.B) { benchReads(b, true) })
}

func benchReads(b *testing.B, secure bool) {
	dir, err := os.MkdirTemp("", "rt-")
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	s, err := drill.NewSandbox(drill.Options{Dir: dir, Roundtable: filepath.Join(built, "roundtable"), Nodeos: filepath.Join(built, "simnodeos"), Secure: secure})
	if err != nil {
		b.Fatal(err)
	}
	defer func() {
		if err := s.Kill(); err != nil {
			b.Error(err)
		}
	}()
	transport := &http.Transport{MaxIdleConnsPerHost: benchConns}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: 5 * time.Second}
	if secure {
		transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13}
		transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(s.CA().Cert())
	}
	if err := s.Start(); err != nil {
		b.Fatal(err)
	}
	if err := s.Settle(b.Context()); err != nil {
		b.Fatal(err)
	}
	before, err := s.Overview(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	holder, err := s.Member(before.Holder())
	if err != nil {
		b.Fatal(err)
	}
	extended, err := box.Metric(b.Context(), holder, "roundtable_lease_extensions_total")
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		first := drill.SlotNow() + 1
		took, failed, seconds := read(b.Context(), client, holder.API+"/cluster", s.Token(fsm.RoleRead))
		last := drill.SlotNow() - 1
		after, err := s.Overview(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		now, err := box.Metric(b.Context(), holder, "roundtable_lease_extensions_total")
		if err != nil {
			b.Fatal(err)
		}
		r, err := s.Check(b.Context(), first, last)
		if err != nil {
			b.Fatal(err)
		}
		slices.Sort(took)
		at := func(part float64) time.Duration { return took[int(part*float64(len(took)-1))] }
		b.Logf("%d reads in %.1f s: %.0f/s, p50 %v, p99 %v, max %v; %d failed", len(took), seconds, float64(len(took))/seconds, at(0.5), at(0.99), at(1), failed)
		b.Logf("meanwhile: epoch %d -> %d, %.0f extensions in %d slots, %d of %d slots missed, %d signed twice", before.Lease.Epoch, after.Lease.Epoch, now-extended, last-first+1, r.Missed.Total, r.SlotsDue, r.Doubled)
		b.ReportMetric(float64(len(took))/seconds, "reads/s")
		b.ReportMetric(float64(at(0.5).Microseconds())/1000, "p50-ms")
		b.ReportMetric(float64(at(0.99).Microseconds())/1000, "p99-ms")
		b.ReportMetric(float64(at(1).Microseconds())/1000, "max-ms")
		b.ReportMetric(float64(r.Missed.Total), "missed")
		if failed > 0 || !r.OK() || r.Missed.Total > 0 || after.Lease.Epoch != before.Lease.Epoch {
			b.Errorf("the cluster noticed: %d reads failed, %d slots missed, verdict %q", failed, r.Missed.Total, r.Verdict)
		}
		if at(0.99) > benchP99 {
			b.Logf("p99 is beyond the promised %v: is the machine busy with something else?", benchP99)
		}
		extended = now
	}
}

// read sends requests at a constant rate over a few connections.
func read(ctx context.Context, client *http.Client, url, token string) (took []time.Duration, failed int, seconds float64) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	begun := time.Now()
	for i := range benchConns {
		wg.Go(func() {
			const period = benchConns * time.Second / benchRate
			var mine []time.Duration
			bad := 0
			for due := begun.Add(time.Duration(i) * time.Second / benchRate); due.Sub(begun) < benchTime; due = due.Add(period) {
				time.Sleep(time.Until(due))
				if err := once(ctx, client, url, token); err != nil {
					bad++
				}
				mine = append(mine, time.Since(due))
			}
			mu.Lock()
			defer mu.Unlock()
			took, failed = append(took, mine...), failed+bad
		})
	}
	wg.Wait()
	return took, failed, time.Since(begun).Seconds()
}

func once(ctx context.Context, client *http.Client, url, token string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d", resp.StatusCode)
	}
	return nil
}
