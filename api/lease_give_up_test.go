package api

import (
	"net/http"
	"testing"

	"roundtable/chain"
)

func TestARequestCarriesTheBlockThatItGivesUp(t *testing.T) {
	for _, c := range []struct {
		path, body string
		want       int
	}{
		{"/cluster/handoff", `{"to":"b","give_up_block":35}`, http.StatusAccepted},
		{"/cluster/handoff", `{"to":"b","give_up_block":34}`, http.StatusConflict},
		{"/cluster/handoff", `{"give_up_block":35}`, http.StatusBadRequest},
		{"/cluster/handoff", `{"to":"b","give_up_block":35,"queue":"1m"}`, http.StatusBadRequest},
		{"/cluster/handoff", `{"to":"b","give_up_block":35,"at":"2099-01-01T00:00:00Z"}`, http.StatusBadRequest},
		{"/cluster/takeover", `{"give_up_block":35}`, http.StatusOK},
	} {
		w := newWorld(t)
		w.State.Final = chain.Block{Slot: slotNow - 20, Num: 35}
		var answer any
		resp := call(t, listen(t, w.server(t)), http.MethodPost, c.path, c.body, &answer)
		if resp.StatusCode != c.want {
			t.Errorf("%s %s: got %d %v, want %d", c.path, c.body, resp.StatusCode, answer, c.want)
		}
		if state, _ := w.View(); c.want == http.StatusOK && state.Final.Num != 0 {
			t.Errorf("%s: got the final block %d, want it given up", c.path, state.Final.Num)
		}
	}
}
