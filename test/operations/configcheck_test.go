package operations

import (
	"fmt"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/test/box"
)

// TestAProgramThatRejectsAnOptionStopsNoNode also follows the hint: the option goes, and the upgrade succeeds.
func TestAProgramThatRejectsAnOptionStopsNoNode(t *testing.T) {
	t.Parallel()
	p := newPackaged(t)
	overlay := func(lines string) {
		rollouts := len(p.rollouts())
		p.patch(wire.ConfigPatch{Overlay: &lines})
		if o := p.rolled(rollouts); o.Outcome != "done" {
			t.Fatalf("got %s, want the rollout done", box.OperationText(o))
		}
		p.AwaitHealthy()
	}
	overlay("net-threads = 3\n")
	before := p.baseline()
	choosy := fmt.Sprintf(`#!/bin/sh
grep -qs '^net-threads' "$2/config.ini" && { echo "Unknown option 'net-threads'" >&2; exit 254; }
exec '%s' "$@"
`, p.nodeos)
	for _, request := range []func(string) box.Request{p.upgradeTo, p.restartOnto} {
		o := p.AwaitOperation(p.StartOperation(request(choosy)), endTime)
		const want = "nodeos rejects the cluster's overlay: unknown option net-threads"
		if o.Outcome != "failed" || !strings.Contains(o.Reason, want) || !strings.Contains(o.Reason, "config set") {
			t.Errorf("got %s, want it to fail with %q and a hint", box.OperationText(o), want)
		}
		t.Log(o.Reason)
	}
	if got := box.RestartedNodes(before.nodes, p.NodePIDs()); len(got) > 0 {
		t.Errorf("got restarts of %v, want none", got)
	}
	overlay("")
	p.RunOperation(p.upgradeTo(choosy), 2*endTime)
	p.CheckSlots(false)
}
