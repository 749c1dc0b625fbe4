package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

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
	b := w.state.Members["b"]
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
