package page_test

import (
	"strings"
	"testing"
)

func TestMaintenanceDialogPreselectsNothing(t *testing.T) {
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	b.click("Maintenance", "")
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
