package page_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/api"
)

// shows returns a check that an element contains a text.
func (b *browser) shows(id, want string) func() string {
	return func() string {
		if got := b.text(id); !strings.Contains(got, want) {
			return fmt.Sprintf("#%s is %q", id, got)
		}
		return ""
	}
}

func TestUnknownIsNotShownAsGood(t *testing.T) {
	s, b := newStage(t), openBrowser(t)
	state := changed(healthy(21, 100), func(o *api.Overview) {
		lostQuorum(o)
		o.Members[0].Node, o.Members[0].Peers = "failed", 0
		o.Round.Day = api.Total{Due: 24, Signed: 24}
		o.Round.Uncounted = []api.Uncounted{{Since: stamp(time.Now().Add(-time.Minute))}}
	})
	s.state.Store(&state)
	b.use(laptop, "dark")
	b.open(s.URL)
	for id, want := range map[string]string{"counted": "Not counted since", "day": "incomplete", "twice": "unknown", "list": "?"} {
		await(t, want, 5*time.Second, b.shows(id, want))
	}
	var faults []string
	if b.eval(faultsScript, &faults); len(faults) > 0 {
		t.Error(strings.Join(faults, "\n"))
	}
}

func TestMaintenanceDialogPreselectsNothing(t *testing.T) {
	s, b := newStage(t), openBrowser(t)
	state := healthy(21, 100)
	s.state.Store(&state)
	b.use(laptop, "dark")
	b.open(s.URL)
	await(t, "the first answer", 5*time.Second, b.shows("headline", calm))
	b.click("Maintenance")
	var disabled bool
	if b.eval(`return document.getElementById('yes').disabled`, &disabled); !disabled {
		t.Error("it can be confirmed without a choice")
	}
	for _, tc := range []struct{ choice, want string }{{"*", "Automatic failover will be OFF"}, {"m2", "will not move to m2"}} {
		b.eval(`const select = document.querySelector('#choices select')
			select.value = arguments[0]
			select.dispatchEvent(new Event('change'))
			return document.getElementById('yes').disabled`, &disabled, tc.choice)
		if got := b.text("consequence"); disabled || !strings.Contains(got, tc.want) {
			t.Errorf("for %s: %q, disabled %v", tc.choice, got, disabled)
		}
	}
}
