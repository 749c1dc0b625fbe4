package api

import (
	"fmt"
	"net/http"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestAListSaysWhatItLeavesOut(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	expect := func(path string, want wire.Omitted) {
		t.Helper()
		if got := wire.ReadOmitted(call(t, srv, http.MethodGet, path, "", nil).Header); got != want {
			t.Errorf("%s: got %+v, want %+v", path, got, want)
		}
	}
	for _, path := range []string{"history", "timeline", "operations", "lease", "round"} {
		expect("/cluster/"+path, wire.Omitted{})
	}
	state, _ := w.View()
	expect("/cluster/history?limit=2", wire.Omitted{More: len(state.History) - 2})

	for i := range 600 {
		w.apply(t, fsm.SetMember{ID: "b", Priority: new(i % 2)})
	}
	for range 70 {
		w.apply(t, fsm.FinishOperation{ID: w.start(t), Step: fsm.StepValidate, Outcome: fsm.Failed, Reason: "test"})
	}
	for _, path := range []string{"history", "history?incidents=true", "timeline", "operations"} {
		expect("/cluster/"+path, wire.Omitted{Before: wire.FormatTime(now)})
	}
}

func TestAnOlderClusterRefusesOneInvitationTooMany(t *testing.T) {
	w := newWorld(t)
	for id, m := range w.State.Members {
		m.EntryVersion = 12
		w.State.Members[id] = m
	}
	for i := range 64 {
		id := fmt.Sprint("n", i)
		w.apply(t, fsm.PutInvite{Invite: fsm.Invite{ID: id, Member: id, Hash: fmt.Sprintf("%064d", i), Expires: now.UnixMilli() + 1}})
	}
	srv := listen(t, w.server(t, func(c *Config) { c.CAs = func() []string { return nil } }))
	var refusal wire.ErrorBody
	call(t, srv, http.MethodPost, "/cluster/members", `{"id":"more"}`, &refusal)
	if state, _ := w.View(); refusal.Error == nil || refusal.Error.Code != fsm.ErrInviteBad.Rule || state.Invites["n0"].ID == "" {
		t.Errorf("got %+v, want a refusal that keeps the first invitation", refusal.Error)
	}
}
