package operations

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// stageBlocks is enough time to stage a version on a busy machine: each member starts nodeos four times for its trials.
const stageBlocks = 50

// waits returns once an operation is staged and waits for the chain; no node may have been stopped by then.
func (b *sandbox) waits(id string, nodes map[string]int) {
	b.T.Helper()
	b.Eventually(endTime, "the upgrade waiting for the chain", func(ctx context.Context) error {
		o, err := b.OperationState(ctx, id)
		switch {
		case err != nil:
			return err
		case o.Ended != "":
			b.T.Fatalf("it has ended: %s %s", o.Outcome, o.Reason)
		case o.Step != "await trigger":
			return errors.New(o.Message)
		}
		return nil
	})
	if got := box.RestartedNodes(nodes, b.NodePIDs()); len(got) > 0 {
		b.T.Errorf("%v were restarted before", got)
	}
}

// TestTheChainSaysWhen: a staged upgrade waits for a block, a protocol feature, or a row of a table, stops no node and blocks no other
// operation before, and then succeeds. No slot is missed.
func TestTheChainSaysWhen(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{})
	features, table := filepath.Join(b.Dir, "features"), filepath.Join(b.Dir, "table")
	b.AddNodeArgs(func(*drill.Member) []string { return []string{"--sim-feature-file", features, "--sim-table", table} })
	const row = `{"code":"vote","scope":"vote","table":"version","key":"1","row":{"id":1,"tag":"%s"}}` + "\n"
	kit.WriteFile(t, table, fmt.Sprintf(row, "none"))
	b.up()
	for _, c := range []struct {
		name    string
		trigger wire.UpgradeRequest
		pull    func(t *testing.T)
		says    string
	}{
		{name: "a protocol feature", trigger: wire.UpgradeRequest{Feature: "BLS_PRIMITIVES2"},
			pull: func(t *testing.T) { kit.WriteFile(t, features, "BLS_PRIMITIVES2\n") }, says: "BLS_PRIMITIVES2"},
		{name: "a row", trigger: wire.UpgradeRequest{
			Row: &wire.TableRow{Code: "vote", Scope: "vote", Table: "version", Key: "1", Field: "tag", Value: "next"}},
			pull: func(t *testing.T) { kit.WriteFile(t, table, fmt.Sprintf(row, "next")) }, says: "tag"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := b.in(t)
			nodes, tag := b.NodePIDs(), b.otherVersion()
			c.trigger.Tag, c.trigger.Limit = tag, limit
			id := b.StartOperation(box.Upgrade(c.trigger))
			b.waits(id, nodes)
			standby := b.restart()
			if got := box.RestartedNodes(nodes, b.NodePIDs()); !slices.Equal(got, []string{standby}) {
				t.Errorf("%v were restarted", got)
			}
			c.pull(t)
			o := b.AwaitOperation(id, 2*endTime)
			if o.Outcome != "done" || !strings.Contains(box.OperationText(o), c.says) {
				t.Errorf("it is %s: %s", o.Outcome, box.OperationText(o))
			}
			b.all(tag)
		})
	}
	t.Run("a block", func(t *testing.T) {
		b := b.in(t)
		nodes, tag, at := b.NodePIDs(), b.otherVersion(), b.Head()+stageBlocks+20
		id := b.StartOperation(box.Upgrade(wire.UpgradeRequest{Tag: tag, AtBlock: at, Limit: limit}))
		b.waits(id, nodes)
		for head := b.Head(); head < at-2; time.Sleep(250 * time.Millisecond) {
			stopped := slices.ContainsFunc(b.Members, func(m *drill.Member) bool {
				pid, _ := b.NodePID(m) // 0 while it is down
				return pid != nodes[m.ID]
			})
			if head = b.Head(); stopped && head < at-2 { // read afterwards, in case this test was delayed
				t.Fatalf("a node was stopped at block %d, before block %d", head, at)
			}
		}
		if o := b.AwaitOperation(id, 2*endTime); o.Outcome != "done" {
			t.Errorf("it is %s: %s", o.Outcome, box.OperationText(o))
		}
		b.all(tag)
	})
	b.AwaitHealthy()
	b.CheckSlots(false)
}

// all fails if a node runs another version.
func (b *sandbox) all(tag string) {
	b.T.Helper()
	for id, is := range b.tags() {
		if err := b.Runs(b.T.Context(), b.Get(id), tag); is != tag || err != nil {
			b.T.Errorf("%s has %s and not %s: %v", id, is, tag, err)
		}
	}
}

// TestHardFork switches all nodes at one block. On a chain where every slot is ours, production stops there and resumes with the new version,
// also on a member that already has it; no slot is signed twice. The missed slots are counted and reported.
func TestHardFork(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{}).up()
	tag := b.otherVersion()
	b.RunOperation(box.Upgrade(wire.UpgradeRequest{Tag: tag, Members: []string{b.Other(b.View().Holder()).ID}}), endTime)
	at := b.Head() + stageBlocks + 20 // later than that it is too late for a hard fork
	o := b.AwaitOperation(b.StartOperation(box.Upgrade(wire.UpgradeRequest{Tag: tag, AtBlock: at, HardFork: true, Limit: limit})), 2*endTime)
	if o.Outcome != "done" || len(o.Done) != len(b.Members) {
		t.Fatalf("it is %s, through: %v: %s", o.Outcome, o.Done, box.OperationText(o))
	}
	b.AwaitHealthy()
	b.all(tag)
	r := b.CheckSlots(true)
	blocks, err := b.Chain(t.Context(), at-4)
	box.Must(t, err)
	i := slices.IndexFunc(blocks, func(c drill.ChainBlock) bool { return c.Num == at })
	if i < 0 || i == len(blocks)-1 {
		t.Fatalf("the chain does not continue after block %d", at)
	}
	last, next := blocks[i].Slot, blocks[i+1].Slot
	elsewhere := slices.DeleteFunc(slices.Clone(r.MissedSlots), func(s uint64) bool { return last < s && s < next })
	if left := box.Unexcused(t, elsewhere); len(left) > 0 {
		t.Errorf("slots %v were missed, and the fork was in slot %d", left, last)
	}
	lost := int(next - last - 1)
	t.Logf("the hard fork at block %d took %d slots", at, lost)
	if counted := r.Missed.Total - len(elsewhere); lost == 0 || lost != counted {
		t.Errorf("the chain lacks %d slots at the fork, the checker counts %d", lost, counted)
	}
	if lost > 40 && len(box.Unexcused(t, stall.Range(last+1, next-1))) > 40 {
		t.Errorf("%d slots were lost", lost)
	}
}
