package operations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"roundtable/api"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestAllNodesAreDown: all machines lose power, and no node starts with the configuration on disk. The operator fixes it, and a rollout
// starts one node after another, although there is no node that could take over production.
func TestAllNodesAreDown(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{})
	for _, m := range b.Members {
		if err := os.MkdirAll(filepath.Dir(template(m)), 0o700); err != nil {
			t.Fatal(err)
		}
		box.Write(t, template(m), "# nothing yet\n")
	}
	b.Configure(func(m *drill.Member) string { return fmt.Sprintf("config_template = %q\n", template(m)) },
		func(*drill.Member) string { return upgrades(`rollout = "manual"`) })
	b.up()
	if err := b.Kill(); err != nil {
		t.Fatal(err)
	}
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
		a, err := box.Ask(ctx, b.Running(), http.MethodPost, "/cluster/rollout", box.Fields{})
		o, seen := b.Overview(ctx)
		if seen == nil && o.Holder() != "" {
			return nil
		}
		return fmt.Errorf("%d %s %w %w", a.Status, a.Body, err, seen)
	})
	b.Whole()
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
	if err := errors.Join(b.KillManager(m), os.Remove(link), os.Symlink("versions/v9.9.9", link)); err != nil {
		t.Fatal(err)
	}
	_ = b.StartMember(m) // its node does not start
	b.Eventually(endTime, "its manager", func(ctx context.Context) error {
		_, err := box.Ask(ctx, m, http.MethodGet, "/cluster", nil)
		return err
	})
	var others []string
	for _, o := range b.Members {
		if o.ID != m.ID {
			others = append(others, o.ID)
		}
	}
	for _, members := range [][]string{others, {m.ID}} {
		var begun api.Started
		b.Eventually(endTime, "an upgrade", func(ctx context.Context) error {
			a, err := box.Ask(ctx, b.Get(others[0]), http.MethodPost, "/cluster/upgrade", box.Fields{"tag": tag, "members": members, "limit": limit})
			if err == nil && a.Status != http.StatusAccepted {
				err = fmt.Errorf("%d %s", a.Status, a.Body)
			}
			return errors.Join(err, json.Unmarshal(a.Body, &begun))
		})
		o := b.End(begun.Operation, 2*endTime)
		if o.Outcome != "done" || len(o.Done) != len(members) {
			t.Fatalf("the upgrade of %v is %s: %s", members, o.Outcome, box.Told(o))
		}
	}
	b.Whole()
	b.all(tag)
	b.Judge(true)
}
