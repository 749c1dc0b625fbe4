package cluster_test

import (
	"errors"
	"testing"
	"time"

	"roundtable/cluster/health"
)

// A report that is published between two heartbeats, just before the manager leaves, still reaches the others.
func TestVirtualLastReportIsHeard(t *testing.T) {
	virtual(t, 3, func(w *world) error {
		for _, id := range w.ids {
			if err := w.put(id); err != nil {
				return err
			}
		}
		leader := w.leader()
		gone := w.other(leader)
		w.members[gone].Publish(health.Report{Node: "running"})
		heard := func() health.Report { return w.members[leader].Peers()[gone].Report }
		if err := w.until("the first report", func() bool { return heard().Node == "running" }); err != nil {
			return err
		}
		w.members[gone].Publish(health.Report{Node: "running", Leaving: true})
		if err := w.leave(gone); err != nil {
			return err
		}
		time.Sleep(time.Second)
		if !heard().Leaving {
			return errors.New("the leader has not heard that the stop was orderly")
		}
		return nil
	})
}
