package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestReadsAreForwardedToTheLeader(t *testing.T) {
	paths := []string{"/cluster/operations", "", "/cluster/plans", "/cluster/plans/p"}
	leads := newWorld(t)
	leads.waiting = "the holder, a, is stalled"
	w := newWorld(t)
	for _, w := range []*world{leads, w} {
		w.apply(t, fsm.PutPlan{Plan: fsm.Plan{ID: "p", Name: fsm.KindSweep, Task: fsm.Task{Repository: "main"}, Every: 3_600_000, Due: now.UnixMilli()}})
		paths[1] = "/cluster/operations/" + strconv.FormatUint(w.start(t), 10)
	}
	leader := listen(t, leads.server(t))
	w.leader, w.leading = "b", false
	b := w.State.Members["b"]
	b.API = leader.URL
	w.apply(t, fsm.PutMember{Member: b})
	s := w.server(t)
	s.cfg.Client = leader.Client()
	srv := listen(t, s)
	for _, path := range paths {
		hasReason := func(headers ...string) bool {
			var v any
			if resp := call(t, srv, http.MethodGet, path, "", &v, headers...); resp.StatusCode != http.StatusOK {
				t.Errorf("%s: %s", path, resp.Status)
			}
			return strings.Contains(fmt.Sprint(v), leads.waiting)
		}
		if !hasReason() {
			t.Errorf("%s: it was not forwarded", path)
		}
		if !hasReason("Via", "1.1 Caddy") {
			t.Errorf("%s: a request through a reverse proxy was not forwarded", path)
		}
		if hasReason("Via", "1.1 c") {
			t.Errorf("%s: a forwarded request was forwarded again", path)
		}
	}
	leader.Close()
	for _, path := range paths {
		if resp := call(t, srv, http.MethodGet, path, "", nil); resp.StatusCode != http.StatusOK {
			t.Errorf("%s without a leader: %s", path, resp.Status)
		}
	}
}

func TestAFollowerAlsoSaysThatACanceledOperationStillRuns(t *testing.T) {
	w := newWorld(t)
	leader := listen(t, w.server(t))
	a := w.State.Members["a"]
	a.API = leader.URL
	w.apply(t, fsm.PutMember{Member: a})
	follower := listen(t, w.server(t, func(c *Config) {
		c.Self = "c"
		c.Client = leader.Client()
	}))
	var started wire.Started
	call(t, leader, http.MethodPost, "/cluster/upgrade", `{"tag":"v2"}`, &started)
	w.turn(t, fsm.StepStage, "a", "b", "c")
	for _, id := range []string{"a", "b", "c"} {
		w.end(t, id, "")
	}
	w.turn(t, fsm.StepSwitch, "b")

	var o wire.Operation
	resp := call(t, follower, http.MethodDelete, "/cluster/operations/"+started.Operation, "", &o)
	if resp.StatusCode != http.StatusAccepted || o.Outcome != fsm.Running {
		t.Errorf("got %d and the outcome %q, want 202 and a running operation", resp.StatusCode, o.Outcome)
	}
}
