package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// TestUnfinishedRolloutIsReported: a discarded overlay and a canceled rollout stay alerts until the overlay is set again.
func TestUnfinishedRolloutIsReported(t *testing.T) {
	for want, end := range map[string]func(*world){
		"the new overlay failed and was rolled back by rollout": func(w *world) {
			w.turn(t, fsm.StepRestart, "b")
			w.end(t, "b", "unknown option")
			o := w.newest()
			w.apply(t, fsm.FinishOperation{ID: o.ID, Step: fsm.StepRestart, Number: o.Number(), Outcome: fsm.Failed, Reason: "x"})
			w.homes(t)
		},
		"a node still waits for a rollout of its configuration": func(w *world) {
			w.apply(t, fsm.CancelOperation{ID: w.newest().ID})
		},
	} {
		w := newWorld(t).homes(t)
		s := w.server(t)
		overlay := "max-clientz = 1\n"
		revision := w.apply(t, fsm.PatchCluster{Overlay: &overlay})
		for _, id := range []string{"a", "c"} {
			w.apply(t, fsm.PutHome{Member: id, Runs: fsm.Runs{Config: "x", Overlaid: revision}})
		}
		w.apply(t, fsm.PutHome{Member: "b", Runs: fsm.Runs{Config: "c1", Offers: "x", Auto: true, Overlaid: revision}})
		roll := fsm.Roll{Members: []string{"b"}, Configs: map[string]string{"b": "x"}}
		if _, err := w.roll(context.Background(), fsm.KindRollout, roll, 0, 0, ""); err != nil {
			t.Fatal(err)
		}
		end(w)
		if got := strings.Join(alertTexts(s), "; "); !strings.Contains(got, want) {
			t.Errorf("the alerts are %q, want %q", got, want)
		}
		var c wire.ClusterConfig
		call(t, listen(t, s), http.MethodGet, "/cluster/config", "", &c)
		if r := c.Rollout; r.DiscardedRevision != revision && r.State != "failed" {
			t.Errorf("%s: %+v", want, r)
		}
		overlay = "max-clients = 1\n"
		w.apply(t, fsm.PatchCluster{Overlay: &overlay})
		if got := alertTexts(s); len(got) > 0 {
			t.Errorf("with another overlay: %q", got)
		}
	}
}
