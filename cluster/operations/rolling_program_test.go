package operations

import (
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// A rejected option has a cure of its own, so the previous binary must not be named as the only one.
func TestARefusedProgramHasAlternativeCures(t *testing.T) {
	const refusal = "nodeos rejects node.args (hint: remove it)"
	w := rollingAt(fsm.KindRestart, fsm.StepValidate)
	w.report("b", func(p *health.Peer) {
		p.Report.Stability = health.Stability{Checks: true, CheckedFor: w.op.ID, Refusal: refusal}
	})
	const want = "restore the previous nodeos binary on b, or correct this: " + refusal
	if got := w.decide(); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the ending %q", got, want)
	}
}
