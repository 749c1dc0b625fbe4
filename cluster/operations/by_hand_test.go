package operations

import (
	"testing"
	"time"

	"roundtable/fsm"
)

// fixedView is an updater that only reports.
type fixedView struct {
	NodeUpdater
	view UpdaterView
}

func (f fixedView) View() UpdaterView { return f.view }

func TestTheLeaderKeepsAVersionThatWasChosenByHand(t *testing.T) {
	for name, tc := range map[string]struct {
		view     UpdaterView
		restarts int
	}{
		"a switch by hand":               {UpdaterView{Tag: "v2", StartedTag: "v2", Replaces: "v1"}, 0},
		"a missed rollback":              {UpdaterView{Tag: "v2", StartedTag: "v2"}, 1},
		"the cluster has moved on since": {UpdaterView{Tag: "v2", StartedTag: "v2", Replaces: "v0"}, 1},
		"the version cannot be started":  {UpdaterView{Tag: "v2", Replaces: "v1"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s, peers := world()
			s.Homes = map[string]fsm.Home{"b": {Tag: "v1", Reported: fsm.NodeReport{Tag: "v1"}}}
			group := newGroup(s, peers)

			b := newMachine(t, group, "b", incB)
			b.updater = fixedView{view: tc.view}
			b.reconcile(t, &updaterReporter{b.Coordinator})
			b.reconcile(t, &updaterReporter{b.Coordinator})
			if got := len(group.Log); got != 1 {
				t.Errorf("got %d reports, want 1", got)
			}

			leader := newMachine(t, group, "a", incA)
			leader.leading.Store(true)
			c := &wrongVersionController{Coordinator: leader.Coordinator}
			leader.reconcile(t, c)
			c.since["b"] = testNow.Add(-time.Minute)
			leader.reconcile(t, c)
			s, _ = group.View()
			if got := len(s.RunningOperations()); got != tc.restarts {
				t.Errorf("got %d restarts, want %d", got, tc.restarts)
			}
		})
	}
}
