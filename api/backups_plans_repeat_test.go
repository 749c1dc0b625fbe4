package api

import (
	"net/http"
	"testing"

	"roundtable/api/wire"
)

func TestARepeatedChangeOfAPlanUndoesNoLaterOne(t *testing.T) {
	const plan = `{"id":"p","kind":"snapshot","every":"24h"}`
	for name, c := range map[string]struct{ method, path, body string }{
		"replace": {http.MethodPost, "/cluster/plans", plan},
		"edit":    {http.MethodPatch, "/cluster/plans/p", `{"every":"12h"}`},
		"disable": {http.MethodPatch, "/cluster/plans/p", `{"disabled":true}`},
		"remove":  {http.MethodDelete, "/cluster/plans/p", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			srv := listen(t, w.server(t))
			call(t, srv, http.MethodPost, "/cluster/plans", plan, nil)
			var first, later, again wire.PlanSet
			call(t, srv, c.method, c.path, c.body, &first, "Idempotency-Key", "k")
			call(t, srv, http.MethodPost, "/cluster/plans?confirm=yes",
				`{"id":"p","kind":"snapshot","every":"6h","keep":"30d"}`, &later)
			resp := call(t, srv, c.method, c.path, c.body, &again, "Idempotency-Key", "k")
			if resp.StatusCode != http.StatusOK || again.Index != first.Index {
				t.Errorf("got %s with the index %d, want the first result, %d", resp.Status, again.Index, first.Index)
			}
			if state, _ := w.View(); state.Index != later.Index {
				t.Error("the repeated request was carried out again")
			}
		})
	}
}
