package operations

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

// overlaid returns a cluster whose overlay was set a minute ago by entry 40, and whose members all offer it.
func overlaid() *operationFixture {
	w := rollingAt(fsm.KindRollout, fsm.StepRestart, "c")
	w.s.Cluster.OverlayRevision = 40
	w.s.History = []fsm.Event{{Index: 40, Kind: "cluster.set", At: w.at.Add(-time.Minute).UnixMilli()}}
	w.op.Roll.OverlayRevision = 40
	return w.homes("abc", func(h *fsm.Home) {
		h.Reported = fsm.NodeReport{Config: "old", OfferedConfig: "x", Auto: true, OverlayRevision: 40}
	})
}

// homes changes what the members with those one-letter ids report.
func (w *operationFixture) homes(ids string, change func(*fsm.Home)) *operationFixture {
	for id := range strings.SplitSeq(ids, "") {
		h := w.s.Homes[id]
		change(&h)
		w.s.Homes[id] = h
	}
	return w
}

// rollout adds the operation with an outcome.
func (w *operationFixture) rollout(outcome fsm.Outcome) *operationFixture {
	w.op.Outcome, w.op.Ended = outcome, w.at.UnixMilli()
	w.s.Operations = append(w.s.Operations, w.op)
	return w
}

func TestStatusOfRollout(t *testing.T) {
	has := func(h *fsm.Home) { h.Config, h.Reported = "x", fsm.NodeReport{Config: "x", OverlayRevision: 40} }
	unread := func(h *fsm.Home) { h.Reported = fsm.NodeReport{Config: "old"} }
	justSet := func(w *operationFixture) { w.s.History[0].At = w.at.UnixMilli() }
	setAgain := func(kind string) func(*operationFixture) {
		return func(w *operationFixture) {
			w.s.Cluster.OverlayRevision = 60
			w.s.History = append(w.s.History, fsm.Event{Index: 60, Kind: kind})
			w.homes("abc", func(h *fsm.Home) { h.Reported.OverlayRevision = 60 })
		}
	}
	alarm := func(w *operationFixture) {
		w.s.History = append(w.s.History, fsm.Event{Kind: "alarm.config", Subject: "c", Text: "line 3"})
	}
	adopted := func(h *fsm.Home) { h.Config, h.Reported = "old", fsm.NodeReport{Config: "x", OverlayRevision: 40} }
	starting := func(w *operationFixture) {
		for id, p := range w.peers {
			p.Report.Node = "starting"
			w.peers[id] = p
		}
	}
	refused := func(h *fsm.Home) { h.RefusedConfig = "x" }
	for name, c := range map[string]struct {
		w    *operationFixture
		want string // state, operation, discarded and the start of the reason
	}{
		"not read yet":       {overlaid().homes("abc", unread).with(justSet), "due 0 0 the overlay is being read by a, b, c"},
		"nodes start":        {overlaid().homes("abc", adopted).with(starting), "blocked 0 0 the node of a has not started"},
		"offered":            {overlaid(), "due 0 0 a rollout is about to start"},
		"another goes on":    {overlaid().beside(fsm.KindRestart, fsm.StepRestart), "due 0 0 another operation"},
		"running":            {overlaid().rollout(fsm.Running), "running 50 0"},
		"done":               {overlaid().homes("abc", has).rollout(fsm.Done), "applied 0 0"},
		"none is needed":     {overlaid().homes("abc", func(h *fsm.Home) { h.Reported.OfferedConfig = "" }), "applied 0 0"},
		"switched off":       {overlaid().homes("abc", func(h *fsm.Home) { h.Reported.Auto = false }), `blocked 0 0 upgrade.rollout is "manual"`},
		"maintenance":        {overlaid().with(func(w *operationFixture) { w.s.Cluster.Maintenance = true }), "blocked 0 0 maintenance is on"},
		"no standby":         {overlaid().sick("b").sick("c"), "blocked 0 0 no standby could take over"},
		"the living first":   {overlaid().homes("c", unread).dead("c"), "due 0 0 a rollout is about to start on a, b"},
		"a member is down":   {overlaid().homes("ab", has).homes("c", unread).dead("c").with(justSet), "blocked 0 0 c is not alive"},
		"one rejects it":     {overlaid().homes("ab", has).homes("c", unread).with(alarm), "blocked 0 0 c has not accepted the overlay: line 3"},
		"its node is down":   {overlaid().homes("abc", has).homes("c", func(h *fsm.Home) { h.Config = "" }).down("c"), "blocked 0 0 the node of c"},
		"canceled":           {overlaid().rollout(fsm.Canceled), "failed 50 0 rollout 50 canceled"},
		"failed":             {overlaid().rollout(fsm.Failed), "failed 50 0 rollout 50 failed"},
		"to be tried again":  {overlaid().rollout(fsm.Failed).later(rolloutRetryDelay), "due 0 0"},
		"discarded":          {overlaid().homes("abc", has).rollout(fsm.Failed).with(setAgain("cluster.overlay")), "applied 0 50"},
		"replaced":           {overlaid().homes("abc", has).rollout(fsm.Failed).with(setAgain("cluster.set")), "applied 0 0"},
		"the same mistake":   {overlaid().homes("c", refused).rollout(fsm.Failed).with(setAgain("cluster.set")), "blocked 0 0 the new configuration of c has failed"},
		"back to a good one": {overlaid().rollout(fsm.Done).with(setAgain("cluster.set")), "due 0 0 a rollout is about to start"},
	} {
		s := StatusOfRollout(c.w.s, c.w.peers, c.w.at)
		if got := fmt.Sprint(s.State, " ", s.Operation, s.Discarded, " ", s.Reason); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
