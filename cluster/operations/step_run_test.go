package operations

import (
	"errors"
	"fmt"
	"testing"

	"roundtable/fsm"
)

type longError struct{ error }

func (longError) Summary() string { return "short" }

func TestProgressIsTyped(t *testing.T) {
	j := &stepRun{wake: func() {}, resultCause: fsm.CauseNeedsSnapshot}
	if j.report(0, holdsReason); j.progress().cause != fsm.CauseHoldsLease {
		t.Errorf("waiting for the lease: %+v", j.progress())
	}
	if j.report(0, "stopping"); j.progress().cause != "" {
		t.Errorf("after the wait: %+v", j.progress())
	}
	if j.setResult(t.Context(), "staged", nil); j.progress().cause != fsm.CauseNeedsSnapshot {
		t.Errorf("done: %+v", j.progress())
	}
	j.setResult(t.Context(), "", fmt.Errorf("start: %w", longError{errors.New("long")}))
	if p := j.progress(); p.cause != "" || p.fault != "start: long" || p.summary != "short" {
		t.Errorf("failed: %+v", p)
	}
	waiting, staged := fsm.Assignment{Text: holdsReason}, fsm.Assignment{Text: needsSnapshot}
	if !waiting.Has(fsm.CauseHoldsLease) || !staged.Has(fsm.CauseNeedsSnapshot) {
		t.Error("the texts of stored reports without a cause do not imply theirs")
	}
}
