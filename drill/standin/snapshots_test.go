package standin

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// TestSnapshotOfAForkedOutBlock requests a snapshot on the losing side of a fork: the request fails, and no file remains.
func TestSnapshotOfAForkedOutBlock(t *testing.T) {
	t.Parallel()
	g := writeGenesis(t)
	const slowFinality = "sim-lib-lag = 8" // b's own blocks must stay reversible
	ra, rb := newRig(t, "a", g, keyConfig, slowFinality), newRig(t, "b", g, keyConfig, slowFinality)
	ra.start("-e", "--genesis-json", g).produced(1)
	b := rb.start("-e", "--genesis-json", g)
	b.produced(1)
	b.post("/v1/producer/pause", "")
	b.stderr.wait(t, 1, "explicitly paused")

	answer := make(chan string, 1)
	go func() {
		resp, err := http.Post("http://"+rb.http+"/v1/producer/create_snapshot", "", nil)
		if err != nil {
			answer <- err.Error()
			return
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body) // a partial body fails the check below
		answer <- string(body)
	}()
	b.stderr.wait(t, 1, `Snapshot creation at block \d+ complete`)

	b.post("/v1/net/connect", quoteJSON(ra.p2p))
	b.stderr.wait(t, 1, `Dropping the snapshot of block`)
	if body := <-answer; !strings.Contains(body, `"code":3170009,"name":"snapshot_finalization_exception"`) {
		t.Errorf("the answer is %s", body)
	}
	if left := append(rb.glob("snapshots/snapshot-*"), rb.glob("snapshots/.pending-*")...); len(left) != 0 {
		t.Errorf("left: %v", left)
	}
}
