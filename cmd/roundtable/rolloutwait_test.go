package main

import (
	"encoding/json"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// rolloutServer accepts an overlay as revision 9, and then reports those states of its rollout, which is operation 70.
func rolloutServer(t *testing.T, outcome fsm.Outcome, states ...wire.Rollout) *fakeAPI {
	t.Helper()
	f := newFakeAPI(t)
	f.on("PATCH /cluster/config", wire.ConfigSet{Index: 9, Config: wire.ClusterConfig{Rollout: &wire.Rollout{State: "due", Revision: 9}}})
	var answers []any
	for _, r := range states {
		answers = append(answers, wire.ClusterConfig{Rollout: &r})
	}
	f.on("GET /cluster/config", answers...)
	f.on("GET /cluster/operations", []wire.Operation{})
	o := wire.Operation{ID: "70", Kind: fsm.KindRollout, Members: []string{"a"}, Outcome: outcome}
	if outcome != fsm.Done {
		o.Reason = "a: unknown option"
	}
	f.on("GET /cluster/operations/70", o)
	return f
}

// TestWaitForARollout: config set --wait, and operations --follow before the rollout has started, end with its result.
func TestWaitForARollout(t *testing.T) {
	due, running := wire.Rollout{State: "due", Revision: 9}, wire.Rollout{State: "running", Operation: "70", Revision: 9}
	applied, blocked := wire.Rollout{State: "applied", Revision: 9}, wire.Rollout{State: "blocked", Reason: "c is not alive", Revision: 9}
	discarded := wire.Rollout{State: "applied", Revision: 80, Discarded: "70", DiscardedRevision: 9}
	for name, c := range map[string]struct {
		outcome fsm.Outcome
		then    []wire.Rollout
		code    int
		text    string
	}{
		"done":                 {fsm.Done, []wire.Rollout{running, applied}, exit.OK, "rollout 70 done"},
		"blocked for a moment": {fsm.Done, []wire.Rollout{blocked, running, applied}, exit.OK, "every node runs"},
		"a member lags":        {fsm.Failed, []wire.Rollout{{State: "applied", Revision: 3}, discarded}, exit.Failed, "unknown option"},
		"discarded":            {fsm.Failed, []wire.Rollout{running, discarded}, exit.Failed, "the previous overlay was restored"},
		"canceled": {fsm.Canceled, []wire.Rollout{{State: "failed", Operation: "70", Revision: 9}}, exit.Failed,
			"rollout 70 canceled"},
		"replaced": {fsm.Done, []wire.Rollout{{State: "applied", Revision: 12}}, exit.Failed, "changed again"},
	} {
		for _, line := range []string{"config set --overlay - --wait", "operations --follow"} {
			f := rolloutServer(t, c.outcome, append([]wire.Rollout{due}, c.then...)...)
			code, out, errs := commandWithInput("a = 1\n", append(strings.Fields(line), "--server", f.URL)...)
			if code != c.code || !strings.Contains(out+errs, c.text) {
				t.Errorf("%s: %s: exit code %d\n%s%s", name, line, code, out, errs)
			}
		}
	}
	set := func(f *fakeAPI, more ...string) (int, string, string) {
		return commandWithInput("a = 1\n", append([]string{"config", "set", "--overlay", "-", "--wait", "--server", f.URL}, more...)...)
	}
	code, out, _ := set(rolloutServer(t, fsm.Done, applied), "--output", "json")
	if v := new(wire.ConfigSet); code != exit.OK || json.Unmarshal([]byte(out), v) != nil || v.Config.Rollout.State != "applied" {
		t.Errorf("no rollout is needed: exit code %d\n%s", code, out)
	}
	if code, _, errs := set(rolloutServer(t, fsm.Done, due), "--timeout", "500ms"); code != exit.Timeout {
		t.Errorf("it never starts: exit code %d\n%s", code, errs)
	}
	old := newFakeAPI(t)
	old.on("PATCH /cluster/config", wire.ConfigSet{Index: 9})
	if code, _, errs := set(old); code != exit.Failed || !strings.Contains(errs, "cannot tell whether") {
		t.Errorf("an answer without the rollout: exit code %d\n%s", code, errs)
	}
	if testing.Short() {
		return
	}
	if code, _, errs := set(rolloutServer(t, fsm.Done, running, blocked)); code != exit.Failed || !strings.Contains(errs, "c is not alive") {
		t.Errorf("a member is down: exit code %d\n%s", code, errs)
	}
}

// TestFollowAfterADiscardedOverlay: --follow fails until another operation has been started.
func TestFollowAfterADiscardedOverlay(t *testing.T) {
	failed := wire.Operation{ID: "70", Kind: fsm.KindRollout, Outcome: fsm.Failed}
	halfway := failed
	halfway.Done = []string{"b"}
	later := wire.Operation{ID: "100", Kind: fsm.KindRollout, Outcome: fsm.Done}
	for name, c := range map[string]struct {
		list []wire.Operation
		code int
	}{
		"nothing since":   {[]wire.Operation{failed}, exit.Failed},
		"the rollback":    {[]wire.Operation{later, halfway}, exit.Failed},
		"another rollout": {[]wire.Operation{later, failed}, exit.OK},
	} {
		f := rolloutServer(t, fsm.Failed, wire.Rollout{State: "applied", Revision: 80, Discarded: "70", DiscardedRevision: 9})
		f.on("GET /cluster/operations", c.list)
		if code, out, errs := command("operations", "--follow", "--server", f.URL); code != c.code {
			t.Errorf("%s: exit code %d\n%s%s", name, code, out, errs)
		}
	}
}
