package fsm

import (
	"errors"
	"testing"
)

func TestStandstills(t *testing.T) {
	s := New()
	for _, id := range []string{"a", "b", "c"} {
		s.Members[id] = Member{ID: id}
	}
	s.Lease = Lease{Epoch: 1, Holder: "a"}
	handoff := StartOperation{Name: KindHandoff, Handoff: &Handoff{To: "b", When: "safe"}}
	for i, c := range []struct {
		what, by string
		second   int64
		command  Command
		want     error
	}{
		{"a stranger", "x", 1, SetSnapshotPause{}, ErrMember},
		{"the holder halts", "a", 1, SetSnapshotPause{Long: true}, ErrHolds},
		{"a standby halts", "b", 1, SetSnapshotPause{Long: true}, nil},
		{"a second one", "c", 2, SetSnapshotPause{}, ErrBusy},
		{"another ends it", "c", 2, SetSnapshotPause{End: true}, ErrEnded},
		{"a handoff to it", "a", 3, handoff, ErrHandoff},
		{"it is renewed", "b", 10, SetSnapshotPause{Long: true}, nil},
		{"so it lasts", "c", 20, SetSnapshotPause{}, ErrBusy},
		{"until it runs out", "c", 25, SetSnapshotPause{}, nil},
		{"the end", "c", 26, SetSnapshotPause{End: true}, nil},
		{"a clock far ahead", "b", 9999, SetSnapshotPause{Long: true}, nil},
		{"blocks nothing", "a", 27, handoff, nil},
		{"during an operation", "c", 28, SetSnapshotPause{}, ErrBusy},
	} {
		var r Result
		s, r = s.Apply(Entry{Index: uint64(i + 1), At: c.second * 1000, By: c.by, Command: c.command})
		if !errors.Is(r.Err, c.want) {
			t.Fatalf("%s: %v, want %v", c.what, r.Err, c.want)
		}
	}
}

func TestABackupOfTheHolderBlocksNoTurn(t *testing.T) {
	s := New()
	s.Members["a"], s.Members["b"] = Member{ID: "a"}, Member{ID: "b"}
	prepared := Step{Name: StepPrepare, Assignments: []Assignment{{Member: "b", Ended: 1}}}
	s.Operations = []Operation{{Kind: KindBackup, Outcome: Running, Task: &Task{Member: "b"}, Steps: []Step{prepared}}}
	for holder, want := range map[string]error{"a": ErrBusy, "b": nil} {
		s.Lease = Lease{Epoch: 1, Holder: holder}
		if err := s.CheckSnapshotPause("b", 1000); !errors.Is(err, want) {
			t.Errorf("while %s holds the lease: %v, want %v", holder, err, want)
		}
	}
}
