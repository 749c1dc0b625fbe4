package reading

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/node"
)

// print fills the piece that the link points to, and returns its name.
func (r *rig) print(t *testing.T, size int) string {
	t.Helper()
	if err := os.WriteFile(r.DeepMind().File, make([]byte, size), 0o600); err != nil {
		t.Fatal(err)
	}
	return r.segment(t)
}

func (r *rig) segment(t *testing.T) string {
	t.Helper()
	name, err := os.Readlink(r.DeepMind().File)
	if err != nil {
		t.Fatal(err)
	}
	return name
}

func (r *rig) admit(t *testing.T) {
	t.Helper()
	if err := r.Admit(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.admit(t)
		full := r.print(t, 249)
		r.pass(time.Second, nil)
		r.pass(0, func() { r.state = node.StateStarting })
		r.print(t, 250)
		if r.pass(time.Second, nil); r.segment(t) != full {
			t.Error("rotated below the limit, or during a start")
		}
		r.pass(time.Second, func() { r.state, r.deaf = node.StateRunning, true })
		next := r.segment(t)
		if r.pass(time.Second, func() { r.deaf = false }); next == full || r.segment(t) != next || r.reloads != 1 {
			t.Errorf("pieces %s, %s, %s and %d reloads", full, next, r.segment(t), r.reloads)
		}
		if r.admit(t); r.segment(t) == next {
			t.Error("a start continues the last piece")
		}
	})
}

func TestTheBacklogCountsWithoutAChild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.admit(t)
		r.print(t, 1001)
		if r.pass(time.Second, nil); r.cycles != 0 {
			t.Fatal("stopped although the child has read it")
		}
		r.pass(staleAfter+time.Second, func() { r.says = nil })
		held, ok := errors.AsType[*node.HeldError](r.Admit(t.Context()))
		if s := r.Status(); !ok || r.cycles != 1 || s.Held != wire.HeldForBacklog || s.BacklogBytes != 1001 {
			t.Fatalf("%v, %d stops: %+v", held, r.cycles, s)
		}
		r.pass(0, func() { r.says = &wire.Reader{State: wire.ReaderRunning} })
		if held.Gone(t.Context()); held.Why() != "" {
			t.Errorf("still held: %s", held.Why())
		}
		r.admit(t)
	})
}

func TestAFailureOutlastsItsChild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.pass(0, func() { r.says.State, r.state = wire.ReaderFailed, node.StateStarting })
		if err := r.Admit(t.Context()); err == nil {
			t.Error("the first start did not wait for the child's word")
		}
		r.pass(0, func() { r.says = nil })
		r.exit <- nil
		if r.pass(time.Minute, nil); r.Status().Held != wire.HeldForFailure {
			t.Errorf("%+v", r.Status())
		}
	})
}
