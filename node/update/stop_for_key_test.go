package update

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/control/controltest"
	"roundtable/node"
	"roundtable/test/noderig"
)

func TestANodeWithoutItsRecordIsStoppedDuringAnOperation(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	key := noderig.BLSKey("a")
	r.Template("sim-finalizer = true\nsignature-provider = " + key + "=KEY:PVT_BLS_y\n")
	r.VersionFolder("v2", `exec "`+r.Bin+`" "$@" --finalizers-dir elsewhere`, "")
	r.Up()
	<-r.home.noVoteRecord // a new key
	r.votes(key)
	state := controltest.NewGroup(withKey("m1"), nil)
	state.FailBarriers(errNoLeader)
	r.follows(state)

	r.Changing.Lock()
	err := r.home.become(t.Context(), "v2", "", func(int, string) {})
	if err != nil && !strings.Contains(err.Error(), "was not found by nodeos") { // the stop may come after the start
		t.Errorf("got %q, want the reason for the stop", err)
	}
	r.Until("it is held back", func() bool {
		st := r.Supervisor.Status()
		return st.PID == 0 && strings.Contains(st.Reason, "was not found by nodeos")
	})
	r.Changing.Unlock()

	if _, err := r.home.ResetFinalizer(); err != nil {
		t.Fatal(err)
	}
	r.Until("an operator allows it", func() bool { return r.Supervisor.Status().State == node.StateRunning })
}

// voter is a key with a vote in both nodeos' record and ours, at the start of its node.
type voter struct {
	*votes
	t      *testing.T
	list   []string // the key
	layout node.Layout
}

func newVoter(t *testing.T) voter {
	v := voter{
		votes: noderig.Must[*votes](t)(openVotes(t.TempDir())), t: t,
		list: []string{noderig.BLSKey("a")}, layout: node.Layout{Finalizers: t.TempDir()},
	}
	v.vote(5000)
	v.markStart()
	return v
}

func (v voter) vote(slot chain.Slot) {
	v.t.Helper()
	text := noderig.SafetyFile(map[string]chain.Slot{v.list[0]: slot})
	if err := os.WriteFile(v.layout.SafetyFile(), []byte(text), 0o600); err != nil {
		v.t.Fatal(err)
	}
	if err := v.save(v.layout, v.list, 1); err != nil {
		v.t.Fatal(err)
	}
}

func TestARecordThatWasNotFoundOutlastsAFailedWrite(t *testing.T) {
	t.Parallel()
	v := newVoter(t)
	path := v.path
	v.path = filepath.Join(path, "not a folder")
	if known, err := v.markNotFound(v.list); !known || err == nil {
		t.Fatalf("got %t and %v, want a known key and an error", known, err)
	}
	if reason, _ := v.lostReason(v.layout, v.list); reason == "" {
		t.Error("the node may go on voting")
	}

	v.path = path
	v.vote(5000)
	reopened := noderig.Must[*votes](t)(openVotes(filepath.Dir(path)))
	if reason, _ := reopened.lostReason(v.layout, v.list); reason == "" {
		t.Error("the next manager starts the node")
	}
}

func TestAResetLastsUntilNodeosUsesItsRecordAgain(t *testing.T) {
	t.Parallel()
	v := newVoter(t)
	expect := func(when string, want bool) {
		t.Helper()
		if got, err := v.markNotFound(v.list); got != want || err != nil {
			t.Fatalf("%s: got a stop: %t (%v), want %t", when, got, err, want)
		}
	}
	expect("before the reset", true)
	if err := v.forget(v.list); err != nil {
		t.Fatal(err)
	}
	v.vote(5000)
	v.markStart()
	expect("at the start after the reset", false)
	v.vote(6000)
	expect("when that start's message is handled late", false)
	v.markStart()
	expect("at a later start", true)
}
