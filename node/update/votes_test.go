package update

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control/controltest"
	"roundtable/node"
	"roundtable/test/noderig"
)

// TestVotes goes through what operators do with finalizer keys and their record, without a node.
func TestVotes(t *testing.T) {
	old, next := noderig.BLSKey("a"), noderig.BLSKey("b")
	const at = chain.Slot(1700000000)
	type world struct {
		dir, home string
		layout    node.Layout
	}
	put := func(t *testing.T, l node.Layout, votes map[string]chain.Slot) {
		t.Helper()
		if err := errors.Join(os.MkdirAll(l.Finalizers, 0o700), os.WriteFile(l.SafetyFile(), []byte(noderig.SafetyFile(votes)), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(t *testing.T, path string) {
		t.Helper()
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	for name, tc := range map[string]struct {
		keys []string // default: the old one
		do   func(t *testing.T, w *world)
		want string // "": the node may start
	}{
		"a plain restart":   {do: func(*testing.T, *world) {}},
		"it went on voting": {do: func(t *testing.T, w *world) { put(t, w.layout, map[string]chain.Slot{old: at + 9}) }},
		"the file is lost":  {do: func(t *testing.T, w *world) { remove(t, w.layout.SafetyFile()) }, want: "has no record of it"},
		"the data is wiped": {do: func(t *testing.T, w *world) { remove(t, w.dir) }, want: "has no record of it"},
		"an older one": {
			do:   func(t *testing.T, w *world) { put(t, w.layout, map[string]chain.Slot{old: at - 1}) },
			want: "is out of date",
		},
		"another machine's": {do: func(t *testing.T, w *world) { put(t, w.layout, map[string]chain.Slot{next: at + 9}) }, want: "has no record of it"},
		"a damaged one":     {do: func(t *testing.T, w *world) { _ = os.Truncate(w.layout.SafetyFile(), 9) }}, // nodeos refuses it
		"another folder":    {do: func(_ *testing.T, w *world) { w.layout.Finalizers += "2" }, want: "finalizers-dir was changed"},
		"moved with its folder": {do: func(t *testing.T, w *world) {
			w.layout.Finalizers += "2"
			remove(t, w.dir)
			put(t, w.layout, map[string]chain.Slot{old: at})
		}},
		"the key is replaced": {keys: []string{next}, do: func(t *testing.T, w *world) { remove(t, w.layout.SafetyFile()) }},
		"a second key":        {keys: []string{old, next}, do: func(*testing.T, *world) {}},
		"the key is removed":  {keys: []string{}, do: func(t *testing.T, w *world) { remove(t, w.dir) }},
		"a program without this": {do: func(t *testing.T, w *world) {
			remove(t, filepath.Join(w.home, votesFile))
			remove(t, w.dir)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := &world{dir: t.TempDir(), home: t.TempDir()}
			w.layout = node.Layout{Finalizers: filepath.Join(w.dir, "finalizers")}
			put(t, w.layout, map[string]chain.Slot{old: at})
			v := noderig.Must[*votes](t)(openVotes(w.home))
			if reason, _ := v.lostReason(w.layout, []string{old}); reason != "" {
				t.Fatalf("its first start: %s", reason)
			}
			if err := v.save(w.layout, []string{old}, voteSaveSlots); err != nil {
				t.Fatal(err)
			}
			tc.do(t, w)
			if tc.keys == nil {
				tc.keys = []string{old}
			}
			v = noderig.Must[*votes](t)(openVotes(w.home))
			reason, affected := v.lostReason(w.layout, tc.keys)
			if tc.want == "" && reason != "" || !strings.Contains(reason, tc.want) ||
				(reason != "") != slices.Equal(affected, []string{old}) {
				t.Fatalf("%q, keys %q; want %q", reason, affected, tc.want)
			}
			if err := v.forget(affected); err != nil {
				t.Fatal(err)
			}
			if reason, _ := noderig.Must[*votes](t)(openVotes(w.home)).lostReason(w.layout, tc.keys); reason != "" {
				t.Errorf("an operator allowed it, and yet: %s", reason)
			}
		})
	}
}

// TestVotesAreNoted: a first vote at once, later ones after each step, and never one that a power loss could take back.
func TestVotesAreNoted(t *testing.T) {
	a, b := noderig.BLSKey("a"), noderig.BLSKey("b")
	home, l := t.TempDir(), node.Layout{Finalizers: t.TempDir()}
	v := noderig.Must[*votes](t)(openVotes(home))
	for _, step := range []struct {
		votes map[string]chain.Slot
		every chain.Slot
		want  map[string]chain.Slot
	}{
		{map[string]chain.Slot{a: 0}, voteSaveSlots, map[string]chain.Slot{}},
		{map[string]chain.Slot{a: 5000}, voteSaveSlots, map[string]chain.Slot{a: 5000}},
		{map[string]chain.Slot{a: 5119}, voteSaveSlots, map[string]chain.Slot{a: 5000}},
		{map[string]chain.Slot{a: 5120}, voteSaveSlots, map[string]chain.Slot{a: 5120}},
		{map[string]chain.Slot{a: 5121, b: 5121}, voteSaveSlots, map[string]chain.Slot{a: 5121, b: 5121}},
		{map[string]chain.Slot{a: 5122, b: 5121}, 1, map[string]chain.Slot{a: 5122, b: 5121}},
		{map[string]chain.Slot{a: 5000, b: 5121}, 1, map[string]chain.Slot{a: 5122, b: 5121}},
	} {
		if err := os.WriteFile(l.SafetyFile(), []byte(noderig.SafetyFile(step.votes)), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := v.save(l, []string{a, b}, step.every); err != nil {
			t.Fatal(err)
		}
		got := map[string]chain.Slot{}
		for key, k := range noderig.Must[*votes](t)(openVotes(home)).keys {
			got[key] = k.Slot
		}
		if !maps.Equal(got, step.want) {
			t.Errorf("after %v: %v, want %v", step.votes, got, step.want)
		}
	}
	if err := os.WriteFile(filepath.Join(home, votesFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := openVotes(home); err == nil || !strings.Contains(err.Error(), "hint: ") {
		t.Errorf("a damaged one: %v", err)
	}
}

// TestANodeWithoutItsVotes is not started, without using up the crash budget, until its record is back, its key is another one, or an operator
// allows it.
func TestANodeWithoutItsVotes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	line := func(key string) string {
		return "sim-finalizer = true\nsignature-provider = " + key + "=KEY:PVT_BLS_y\n"
	}
	r.Template(line(noderig.BLSKey("a")))
	file := filepath.Join(r.Cfg.Node.DataDir, "finalizers", "safety.dat")
	r.Up()
	r.votes(noderig.BLSKey("a"))
	r.End()
	refused := func(text string) {
		t.Helper()
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
		if err := r.Supervisor.Start(t.Context()); err == nil || !strings.Contains(err.Error(), text) {
			t.Fatalf("%v, want %q", err, text)
		}
		alarms := r.Alarms()
		if st := r.Supervisor.Status(); st.State != node.StateBackoff || st.PID != 0 || st.LastExit.Cause != node.CauseVotesLost || !strings.HasPrefix(alarms[len(alarms)-1], "votes m1: ") {
			t.Fatalf("%s, alarms %q", st, alarms)
		}
	}
	runs := func(what string) {
		t.Helper()
		r.Until(what, func() bool { return r.Supervisor.Status().State == node.StateRunning })
		if n := r.Supervisor.Status().Starts; n != 2 {
			t.Errorf("%s: %d starts", what, n)
		}
		r.End()
	}

	aside := file + ".aside"
	if err := os.Rename(file, aside); err != nil {
		t.Fatal(err)
	}
	refused("has no record of it")
	if err := os.Rename(aside, file); err != nil {
		t.Fatal(err)
	}
	runs("its record is back")

	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	refused("has no record of it")
	state := controltest.NewGroup(withKey("m1"), nil)
	r.follows(state)
	r.Template(line(noderig.BLSKey("b")))
	r.Until("another key", func() bool { return r.Supervisor.Status().State == node.StateRunning })
}

// TestNodeosFindsNoRecord: a node that says so about a key that has voted is stopped, until an operator allows it. A peer can forge the line, but only
// after nodeos would have written it.
func TestNodeosFindsNoRecord(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	key := noderig.BLSKey("a")
	r.Template("sim-finalizer = true\nsignature-provider = " + key + "=KEY:PVT_BLS_y\n")
	r.Up()
	<-r.home.noVoteRecord // a new key
	r.votes(key)
	if known, err := r.home.votes.markNotFound([]string{key}); known || err != nil {
		t.Errorf("nodeos' message about a new key counts when it is handled after the first vote: %v", err)
	}
	r.Pipeline.Line("stderr", []byte("info  2026-11-21T01:30:12.958 nodeos    finalizer.cpp:320             load_finalizer_safet ] finalizer safety persistence file /x does not exist (which is expected on the first use of a BLS finalizer key)"))
	if len(r.home.noVoteRecord) > 0 {
		t.Error("a forged line is believed")
	}
	r.End()

	r.VersionFolder("genesis", "exec \""+r.Bin+"\" \"$@\" --finalizers-dir elsewhere", "")
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	state := controltest.NewGroup(withKey("m1"), nil)
	r.follows(state)
	r.RunNode()
	r.Until("it is stopped", func() bool {
		return strings.Contains(r.Supervisor.Status().Reason, filepath.Join("finalizers", "safety.dat")+" was not found by nodeos")
	})
	if keys, err := r.home.ResetFinalizer(); err != nil || !slices.Equal(keys, []string{key}) {
		t.Errorf("%q, %v", keys, err)
	}
	r.Until("an operator allows it", func() bool { return r.Supervisor.Status().State == node.StateRunning })
	if keys, err := r.home.ResetFinalizer(); err != nil || len(keys) > 0 {
		t.Errorf("nothing is lost: %q, %v", keys, err)
	}
}

// votes lets the node produce until a vote with the key is remembered.
func (r *rig) votes(key string) {
	r.T.Helper()
	r.Produce()
	deadline := time.After(noderig.Patience)
	for r.home.NoteVotes(); ; r.home.NoteVotes() {
		if _, voteRecord := noderig.Must[*votes](r.T)(openVotes(r.Cfg.Manager.Home)).keys[key]; voteRecord {
			return
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-deadline:
			r.T.Fatal("no vote")
		}
	}
}

func TestOneResetCoversARecordThatWasNotFoundAndIsGone(t *testing.T) {
	r := newIdleRig(t)
	r.earlierRelease()
	u := r.prepare()
	u.votes.keys = map[string]voteRecord{blsKey: {Slot: 5, NotFound: true}}
	if keys, err := u.ResetFinalizer(); err != nil || len(keys) != 1 {
		t.Fatalf("got %q, %v, want one key", keys, err)
	}
	if err := u.checkVotes([]string{blsKey}); err != nil {
		t.Errorf("got %v, want the node to start", err)
	}
}
