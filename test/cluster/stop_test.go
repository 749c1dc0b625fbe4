package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestNodeStopsCleanlyWithItsKeeper kills both of the holder's Roundtable processes. The kernel tells its node to stop.
func TestNodeStopsCleanlyWithItsKeeper(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{})
	holder := b.Get(b.View().Holder())
	node, err := b.NodePID(holder)
	box.Must(t, err)
	box.Must(t, b.KillManager(holder))
	took := box.Eventually(t, 10*time.Second, "the node's death", func(context.Context) error {
		// The zombie may never be reaped, so it counts as dead.
		stat, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(node), "stat"))
		if errors.Is(err, os.ErrNotExist) || err == nil && strings.Contains(string(stat), ") Z ") {
			return nil
		}
		return fmt.Errorf("node %d lives: %w", node, err)
	})
	t.Logf("the node died within %v", took.Round(time.Millisecond))
	if _, err := os.Stat(box.DataPath(holder, "blocks/reversible/fork_db.dat")); err != nil {
		t.Errorf("its stop was not clean: %v", err)
	}
	took = box.Eventually(t, 10*time.Second, "another holder", b.CheckOneHolder)
	t.Logf("another one holds and signs after %v", took.Round(time.Millisecond))
	box.Must(t, b.StartMember(holder))
	b.AwaitHealthy()
	b.CheckSlots(true)
}

// TestSIGTERMIsAHandoff stops each lease holder in turn: no slot is missed, the process exits with 0, and its node stops in order.
func TestSIGTERMIsAHandoff(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{})
	for range b.Members {
		holder := b.Get(b.View().Holder())
		since := time.Now()
		b.Stop(holder)
		took := box.Eventually(t, 20*time.Second, "another holder", b.CheckOneHolder)
		t.Logf("%s stopped in %v, another one holds %v later", holder.ID, (time.Since(since) - took).Round(time.Millisecond), took.Round(time.Millisecond))
		if !strings.Contains(kit.ReadFile(t, filepath.Join(holder.Home, "manager.log")), "nodeos successfully exiting") {
			t.Errorf("the node of %s was not ended in order", holder.ID)
		}
		box.Must(t, b.StartMember(holder))
		b.AwaitHealthy()
	}
	b.CheckSlots(false)
}

// TestNotReadyBeforeTheStop: a stopping manager reports that it is not ready first, then hands production over with its API still up, and
// refuses changes meanwhile.
func TestNotReadyBeforeTheStop(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	holder := b.Get(b.View().Holder())
	b.HoldAll(fsm.StepStop) // holds the handoff at this step
	stopped := make(chan error, 1)
	go func() { stopped <- b.StopManager(t.Context(), holder) }()
	says := func(method, path, body string, status int, text string) func(context.Context) error {
		return func(ctx context.Context) error {
			a, err := holder.APIClient().Do(ctx, method, path, []byte(body))
			if err == nil && (a.Status != status || !strings.Contains(string(a.Body), text)) {
				err = fmt.Errorf("%s: %d %s", path, a.Status, a.Body)
			}
			return err
		}
	}
	box.Eventually(t, 20*time.Second, "not ready", says(http.MethodGet, "/health/ready", "", http.StatusServiceUnavailable, "stopping"))
	for _, f := range []func(context.Context) error{
		says(http.MethodGet, "/health/live", "", http.StatusOK, "ok"),
		says(http.MethodGet, "/cluster", "", http.StatusOK, "handoff"),
		says(http.MethodPost, "/cluster/maintenance", `{"on":true}`, http.StatusServiceUnavailable, "closing"),
	} {
		box.Eventually(t, 20*time.Second, "the API until production is handed over", f)
	}
	b.HoldAll("")
	if err := <-stopped; err != nil {
		t.Error(err)
	}
	box.Eventually(t, 10*time.Second, "another holder", b.CheckOneHolder)
	box.Must(t, b.StartMember(holder))
	b.AwaitHealthy()
	b.CheckSlots(false)
}
