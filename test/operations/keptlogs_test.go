package operations

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/drill"
	"roundtable/node"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var historyArgs = []string{"--plugin=eosio::state_history_plugin", "--trace-history", "--chain-state-history"}

// withHistory starts a cluster among three producers, whose second member keeps a state history.
func withHistory(t *testing.T) (*sandbox, *drill.Member) {
	b := layOut(t, drill.Options{Producers: 3, Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS")})
	b.AddNodeArgs(func(m *drill.Member) []string {
		if m != b.Members[1] {
			return nil
		}
		return append([]string{"--state-history-endpoint=" + box.FreeAddress(t)}, historyArgs...)
	})
	b.up()
	return b, b.Members[1]
}

func dataOf(m *drill.Member) string { return filepath.Join(m.Home, "node", "data") }

// awaitWholeLogs waits until all block logs and a member's state history reach from the chain's start to its head.
func (b *sandbox) awaitWholeLogs(keeper *drill.Member) {
	b.T.Helper()
	b.AwaitHealthy()
	head := b.Head()
	b.Eventually(endTime, "the logs are whole", func(context.Context) error {
		for _, m := range b.Members {
			if c, err := node.LayoutOf(filepath.Join(m.Home, "node", "config"), dataOf(m), nil).Holds(); err != nil || c.First != 1 || c.Last < head {
				return fmt.Errorf("%s: got the blocks %d to %d, want 1 to %d", m.ID, c.First, c.Last, head)
			}
		}
		history := node.HistoryOf(nodefiles.LoadHistorySetup(filepath.Join(keeper.Home, "node", "config"), dataOf(keeper), "", historyArgs))
		if !history.Fit.Has(2) || !history.Fit.Has(head) {
			return fmt.Errorf("got the state history %+v, want one from block 2 to %d", history, head)
		}
		return nil
	})
	for _, m := range b.Members {
		if aside := box.BlockLogsAside(b.T, m); len(aside) > 0 {
			b.T.Errorf("got %v, want no block log set aside", aside)
		}
	}
}

// The stand-in's next version has another state format, as Spring has for Leap.
func TestARollbackKeepsTheLogs(t *testing.T) {
	t.Attr("ci", "real")
	t.Parallel()
	b, keeper := withHistory(t)
	next, flags := cmp.Or(os.Getenv("ROUNDTABLE_TEST_NODEOS_NEXT"), os.Getenv("ROUNDTABLE_TEST_NODEOS")), ""
	if next == "" {
		next, flags = filepath.Join(built, drill.StandIn), "--sim-build=next"
	}
	version, err := exec.Command(next, "--version").Output()
	box.Must(t, err)
	tag := strings.TrimSpace(string(version)) + "+new"
	b.layAll(tag, func(*drill.Member) string { return fmt.Sprintf("#!/bin/sh\nexec '%s' %s \"$@\"\n", next, flags) })
	for _, to := range []string{tag, "genesis"} {
		b.RunOperation(box.Upgrade(wire.UpgradeRequest{Tag: to}), 4*endTime)
	}
	b.awaitWholeLogs(keeper)
	b.CheckSlots(false)
}

// nodeos syncs none of its logs, so a power loss can leave zeros at their ends.
func TestAPowerLossKeepsTheLogs(t *testing.T) {
	t.Attr("ci", "real")
	t.Parallel()
	b, keeper := withHistory(t)
	if b.baseline().holder == keeper.ID {
		b.HandOver(keeper, b.Members[0].ID)
	}
	status, body, err := box.HTTP(t.Context(), "POST", keeper.NodeHTTP()+"/v1/producer/create_snapshot")
	if err != nil || status/100 != 2 {
		t.Fatalf("got %d, %q and %v, want a snapshot", status, body, err)
	}
	box.AwaitSlot(drill.SlotNow() + 12) // the zeros must not reach the snapshot's block
	b.awaitWholeLogs(keeper)
	box.Must(t, b.KillMember(t.Context(), keeper))
	for name, zeros := range map[string]int{
		"blocks/blocks.log": 900, "blocks/blocks.index": 32, "state-history/trace_history.index": 8,
	} {
		path := box.DataPath(keeper, name)
		content := []byte(kit.ReadFile(t, path))
		clear(content[max(len(content)-zeros, 0):]) // a split log may have just begun a new file
		kit.WriteFile(t, path, content)
	}
	box.Must(t, b.StartMember(keeper))
	b.awaitWholeLogs(keeper)
	if log := kit.ReadFile(t, filepath.Join(keeper.Home, "manager.log")); !strings.Contains(log, "up with a new state") {
		t.Error("got no rebuild from the snapshot, want one")
	}
	b.CheckSlots(false)
}
