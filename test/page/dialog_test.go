package page_test

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestMaintenanceDialogPreselectsNothing(t *testing.T) {
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	b.click("Maintenance", "")
	var disabled bool
	if b.eval(`return document.getElementById('yes').disabled`, &disabled); !disabled {
		t.Error("it can be confirmed without a choice")
	}
	for _, tc := range []struct{ choice, want string }{{"*", "Automatic failover will be OFF"}, {"m2", "will not move production to m2"}} {
		b.eval(`const select = document.querySelector('#choices select')
			select.value = arguments[0]
			select.dispatchEvent(new Event('change'))
			return document.getElementById('yes').disabled`, &disabled, tc.choice)
		if got := b.text("consequence"); disabled || !strings.Contains(got, tc.want) {
			t.Errorf("for %s: %q, disabled %v", tc.choice, got, disabled)
		}
	}
}

// TestHandoffInMaintenance: without automatic failover, the operator must be able to replace a lost holder.
func TestHandoffInMaintenance(t *testing.T) {
	o := healthy(21, 100)
	o.Member, o.Leader, o.Maintenance, o.Lease.SlotsLeft = "m2", "m2", true, -20
	o.Alerts = []wire.Alert{lose(&o.Members[0])}
	s, b := newFakeServer(t, o), openBrowser(t)
	b.open(s.URL)
	b.click("Hand over", "m3")
	b.awaitText("consequence", "no member holds the lease. Production resumes on m3.")
}

func TestClosedDialogDoesNotTakeOverTheNext(t *testing.T) {
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	s.set("handoff", wire.Started{Operation: "7"})
	s.set("operations/7", wire.Operation{ID: "7", Kind: "handoff", Outcome: fsm.Running, Message: "await window"})
	b.open(s.URL)
	b.click("Hand over", "m2")
	// The handler returns when it has dealt with the handoff's result.
	b.eval(`window.handoff = document.getElementById('yes').onclick()`, nil)
	b.awaitText("outcome", "await window")
	b.click("Close", "")
	b.click("Maintenance", "")
	s.set("operations/7", wire.Operation{ID: "7", Kind: "handoff", Outcome: fsm.Done, To: "m2"})
	b.eval(`return window.handoff`, nil)
	b.awaitText("yes", "Switch on")
	if got := b.text("outcome"); got != "" {
		t.Errorf("the second dialog shows %q", got)
	}
}
