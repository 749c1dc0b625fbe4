package operations

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestAllNodesAreDown: all machines lose power, and no node starts with the configuration on disk. The operator fixes it, and a rollout
// starts one node after another, although there is no node that could take over production.
func TestAllNodesAreDown(t *testing.T) {
	t.Parallel()
	b := withTemplates(t, `rollout = "manual"`).up()
	b.powerOff()
	for _, m := range b.Members {
		rename(t, template(m), "no-such-option-at-all = 1\n")
		_ = b.StartMember(m) // its node does not start
	}
	b.Eventually(endTime, "all managers without a node", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		if err == nil && o.Leader == "" {
			err = errors.New("nobody leads")
		}
		for _, m := range b.Members {
			if _, failed := b.NodePID(m); failed == nil {
				err = fmt.Errorf("the node of %s runs", m.ID)
			}
		}
		return err
	})
	for _, m := range b.Members {
		rename(t, template(m), "net-threads = 3\n")
	}
	b.Eventually(3*endTime, "nodes that run", func(ctx context.Context) error {
		_, err := b.API().Rollout(ctx, wire.RolloutRequest{})
		o, seen := b.Overview(ctx)
		if seen == nil && o.Holder() != "" {
			return nil
		}
		return errors.Join(errors.New("no member holds the lease"), err, seen)
	})
	b.AwaitHealthy()
	if got := b.has("net-threads = 3"); len(got) != len(b.Members) {
		t.Errorf("%v run with the fixed template", got)
	}
}

// TestABrokenLink: a member's `current` is broken, so that its node cannot start or report its version. An upgrade of the others skips it,
// and one that names it repairs it.
func TestABrokenLink(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{}).up()
	m := b.Other(b.View().Holder())
	tag := b.otherVersion()
	link := filepath.Join(m.Home, "current")
	box.Must(t, errors.Join(b.KillManager(m), os.Remove(link), os.Symlink("versions/v9.9.9", link)))
	_ = b.StartMember(m) // its node does not start
	b.Eventually(endTime, "its manager", func(ctx context.Context) error {
		_, err := m.APIClient().Overview(ctx)
		return err
	})
	var others []string
	for _, o := range b.Members {
		if o.ID != m.ID {
			others = append(others, o.ID)
		}
	}
	for _, members := range [][]string{others, {m.ID}} {
		var begun wire.Started
		b.Eventually(endTime, "an upgrade", func(ctx context.Context) (err error) {
			begun, err = b.Get(others[0]).APIClient().Upgrade(ctx, wire.UpgradeRequest{Tag: tag, Members: members, Limit: limit})
			return err
		})
		o := b.AwaitOperation(begun.Operation, 2*endTime)
		if o.Outcome != "done" || len(o.Done) != len(members) {
			t.Fatalf("the upgrade of %v is %s: %s", members, o.Outcome, box.OperationText(o))
		}
	}
	if !m.Running() {
		t.Error("its manager has exited")
	}
	b.AwaitHealthy()
	b.all(tag)
	b.CheckSlots(true)
}
