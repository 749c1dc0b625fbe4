package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
)

func TestFollowWaitsForAMemberThatIsDown(t *testing.T) {
	const path = "GET /cluster/members/m2/logs"
	f := newFakeAPI(t)
	f.answer(path+"?last=100", http.StatusServiceUnavailable, wire.ErrorBody{Error: &wire.Error{Code: "down", Message: "m2 is down"}})
	f.on(path+"?last=100&wait=20s", wire.LogPage{Lines: []wire.LogLine{{Message: "back again"}}, Next: 1, Newest: 1})
	// The request for the next line is refused, which ends the command.
	_, out, errs := command("logs", "m2", "--follow", "--server", f.URL)
	if !strings.Contains(errs, "m2 does not answer; waiting for it") || !strings.Contains(out, "back again") {
		t.Errorf("got %s%s", errs, out)
	}
}
