package size

import (
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"roundtable/test/box"
)

// TestRebuildBesidePlainNodeos is the measurement "A rebuild beside plain nodeos" in docs/measurements.md.
func TestRebuildBesidePlainNodeos(t *testing.T) {
	const runs, limit = 3, 1.2
	if os.Getenv("ROUNDTABLE_FULL") == "" {
		t.Skip("a measurement: needs ROUNDTABLE_FULL=1")
	}
	c, snapshot := startLarge(t)
	var plain, managed []time.Duration
	for i := range runs {
		c.prunePast(snapshot)
		syscall.Sync() // so that neither pays for the other's writes
		began := time.Now()
		client, remove := c.startPlain(shortLog, "--snapshot", snapshot.Path, "--p2p-peer-address", c.holder.P2P())
		c.awaitCaughtUp(client)
		plain = append(plain, time.Since(began))

		c.awaitStandby()
		check := c.expectLoad(snapshot)
		syscall.Sync()
		began = time.Now()
		box.Must(t, c.KillNode(t.Context(), c.standby))
		c.awaitCaughtUp(c.clientOf(c.standby.NodeHTTP()))
		managed = append(managed, time.Since(began))
		c.awaitStandby()
		t.Logf("run %d: plain %.1f s, after kill -9 %.1f s, fit after %.1f s",
			i+1, plain[i].Seconds(), managed[i].Seconds(), time.Since(began).Seconds())
		check()
		remove()
	}
	ratio := median(managed) / median(plain)
	t.Logf("medians: plain %.1f s, after kill -9 %.1f s, ratio %.2f", median(plain), median(managed), ratio)
	if ratio > limit {
		t.Errorf("got a ratio of %.2f, want at most %.1f", ratio, limit)
	}
}

// median is in seconds.
func median(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
}
