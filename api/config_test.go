package api

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// TestUnfinishedRolloutIsReported: a discarded overlay and a canceled rollout stay alerts until the overlay is set again.
func TestUnfinishedRolloutIsReported(t *testing.T) {
	for want, end := range map[string]func(*world){
		"the new overlay failed and was rolled back by rollout": func(w *world) {
			w.turn(t, fsm.StepRestart, "b")
			w.end(t, "b", "unknown option")
			o := w.newest()
			w.apply(t, fsm.FinishOperation{ID: o.ID, Step: fsm.StepRestart, Number: o.StepNumber(), Outcome: fsm.Failed, Reason: "x"})
			w.homes(t)
		},
		"a node is still waiting for a rollout of its configuration": func(w *world) {
			w.apply(t, fsm.CancelOperation{ID: w.newest().ID})
		},
	} {
		w := newWorld(t).homes(t)
		s := w.server(t)
		overlay := "max-clientz = 1\n"
		revision := w.apply(t, fsm.PatchCluster{Overlay: &overlay})
		for _, id := range []string{"a", "c"} {
			w.apply(t, fsm.PutHome{Member: id, Reported: fsm.NodeReport{Config: "x", OverlayRevision: revision}})
		}
		w.apply(t, fsm.PutHome{Member: "b", Reported: fsm.NodeReport{Config: "c1", OfferedConfig: "x", Auto: true, OverlayRevision: revision}})
		roll := fsm.Roll{Members: []string{"b"}, Configs: map[string]string{"b": "x"}}
		if _, err := w.roll(context.Background(), fsm.KindRollout, roll, operations.RequestOptions{}); err != nil {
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

// lagging is a member that applies an entry only when it is asked to catch up.
type lagging struct {
	*world
	catchUp func()
}

func (l lagging) Barrier(context.Context) error {
	l.catchUp()
	return nil
}

func TestFixedLeaseSwitch(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	set := func(body string, fixed bool) *fsm.State {
		t.Helper()
		var v wire.ConfigSet
		resp := call(t, srv, http.MethodPatch, "/cluster/config", body, &v)
		state, _ := w.View()
		if resp.StatusCode != http.StatusOK || v.Config.FixedLease != fixed || state.Cluster.FixedLease != fixed {
			t.Errorf("%s: %s, %+v", body, resp.Status, v.Config)
		}
		return state
	}
	set(`{"fixed_lease":false}`, false)
	if state := set(`{"fixed_lease":false,"slots":5}`, false); state.Cluster.Slots != 5 {
		t.Errorf("a switch that stays off: %+v", state.Cluster)
	}
	set(`{"fixed_lease":true}`, true)
	set(`{"slots":6}`, true)
	set(`{"fixed_lease":false}`, false)
}
