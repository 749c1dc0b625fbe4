package api

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestMaintenanceWithAnEnd(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	set := func(body string) (v wire.MaintenanceSet, e wire.ErrorBody, status int) {
		if status = call(t, srv, http.MethodPost, "/cluster/maintenance", body, &v).StatusCode; status != http.StatusOK {
			call(t, srv, http.MethodPost, "/cluster/maintenance", body, &e)
		}
		return v, e, status
	}
	if v, _, status := set(`{"on":true,"for":"30m"}`); status != 200 || v.Until != "2026-11-21T12:30:00.000Z" ||
		w.State.Cluster.MaintenanceUntil != now.Add(30*time.Minute).UnixMilli() {
		t.Errorf("%d, %+v", status, v)
	}
	if v, _, status := set(`{"on":true}`); status != 200 || v.Until != "" || w.State.Cluster.MaintenanceUntil != 0 || !w.State.Cluster.Maintenance {
		t.Errorf("switched on again, without an end: %d, %+v", status, v)
	}
	if v, _, status := set(`{"on":true,"member":"b","for":"2d"}`); status != 200 || v.Until != "2026-11-23T12:00:00.000Z" || w.State.Members["b"].Until == 0 {
		t.Errorf("%d, %+v", status, v)
	}
	for _, bad := range []string{`{"on":true,"for":"30"}`, `{"on":true,"for":"1s"}`, `{"on":true,"for":"31d"}`, `{"on":false,"for":"30m"}`} {
		if _, e, status := set(bad); status != http.StatusBadRequest || e.Error == nil || e.Error.Hint == "" {
			t.Errorf("%s: %d, %+v", bad, status, e)
		}
	}
}

func TestPlannedHandoff(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	var started wire.Started
	resp := call(t, srv, http.MethodPost, "/cluster/handoff", `{"to":"b","at":"2026-11-21T15:00:00+01:00"}`, &started)
	id := started.Plan
	if resp.StatusCode != http.StatusAccepted || id == "" || started.Operation != "" || resp.Header.Get("Location") != "/cluster/plans/"+id {
		t.Fatalf("%d, %+v", resp.StatusCode, started)
	}
	want := wire.Plan{ID: id, Action: "handoff", To: "b", When: "safe", Due: "2026-11-21T14:00:00.000Z", Missed: wire.SkipLate,
		Actor: w.State.Handoffs[id].Actor}
	var one wire.Plan
	var list []wire.Plan
	call(t, srv, http.MethodGet, "/cluster/plans/"+id, "", &one)
	call(t, srv, http.MethodGet, "/cluster/plans", "", &list)
	if one != want || len(list) != 1 || list[0] != want {
		t.Errorf("%+v, in the list %+v, want %+v", one, list, want)
	}
	if status := call(t, srv, http.MethodPost, "/cluster/plans/"+id+"/run", "", nil).StatusCode; status != http.StatusBadRequest {
		t.Errorf("run: %d", status)
	}
	for _, bad := range []string{`{"at":"15:00"}`, `{"at":"2026-11-21T11:59:59Z"}`, `{"at":"2036-11-21T12:00:00Z"}`,
		`{"at":"2026-11-21T15:00:00Z","queue":"1m"}`} {
		var e wire.ErrorBody
		if resp := call(t, srv, http.MethodPost, "/cluster/handoff", bad, &e); resp.StatusCode != http.StatusBadRequest ||
			e.Error == nil || e.Error.Hint == "" {
			t.Errorf("%s: %d, %+v", bad, resp.StatusCode, e)
		}
	}
	if status := call(t, srv, http.MethodDelete, "/cluster/plans/"+id, "", nil).StatusCode; status != http.StatusOK || len(w.State.Handoffs) != 0 {
		t.Errorf("removed: %d, left %v", status, w.State.Handoffs)
	}
	if status := call(t, srv, http.MethodGet, "/cluster/plans/"+id, "", nil).StatusCode; status != http.StatusNotFound {
		t.Errorf("after that: %d", status)
	}
}

func TestQueuedHandoffWaitsForTheRunningOne(t *testing.T) {
	w := newWorld(t)
	started := make(chan string, 1)
	w.handoff = func(_ context.Context, to, _, _ string) (uint64, error) {
		started <- to
		return 99, nil
	}
	srv := listen(t, w.server(t))
	first := w.start(t)
	var e wire.ErrorBody
	if resp := call(t, srv, http.MethodPost, "/cluster/handoff", `{"to":"c","queue":"1s"}`,
		&e); resp.StatusCode != http.StatusConflict || e.Error == nil || e.Error.Code != fsm.ErrBusy.Rule {
		t.Errorf("after a second: %d, %+v", resp.StatusCode, e)
	}
	result := make(chan string, 1)
	go func() {
		var v wire.Started
		resp := call(t, srv, http.MethodPost, "/cluster/handoff", `{"to":"c","queue":"1h"}`, &v)
		result <- fmt.Sprint(resp.StatusCode, " ", v.Operation)
	}()
	select {
	case to := <-started:
		t.Fatalf("the handoff to %s did not wait", to)
	case <-time.After(50 * time.Millisecond):
	}
	w.apply(t, fsm.FinishOperation{ID: first, Step: fsm.StepValidate, Outcome: fsm.Failed})
	if got := <-result; got != "202 99" || <-started != "c" {
		t.Errorf("answered %s", got)
	}
}

func TestTransferToTheHolderSaysThatItMovesOn(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	noted := func(to string) bool {
		var v wire.LeaderMoved
		if call(t, srv, http.MethodPost, "/cluster/leader/transfer", `{"to":"`+to+`"}`, &v); v.Leader != to {
			t.Errorf("to %s: %+v", to, v)
		}
		return v.Note != ""
	}
	if noted("b") || !noted("a") {
		t.Error("only the holder passes the leadership on")
	}
	if w.apply(t, fsm.PatchCluster{FixedLease: new(true)}); noted("a") {
		t.Error("with a fixed lease the holder stays the leader")
	}
}
