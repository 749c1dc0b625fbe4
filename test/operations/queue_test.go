package operations

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestOneAtATime: while an operation has a node stopped, no other operation that stops nodes begins: it is refused, or waits in the queue for
// the requested time. A canceled operation ends after the current member, and the next one begins automatically.
func TestOneAtATime(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{}).up()
	const held = "stop restart"
	b.HoldAll(held)
	nodes := b.NodePIDs()
	first := b.StartOperation(box.Restart(wire.RestartRequest{Rolling: true, Limit: "3m"}))
	at := b.AwaitHeld(endTime, "the first member at work", first, held)
	standby := b.Other(at.ID, b.View().Holder()).ID
	_, err := at.APIClient().Restart(t.Context(), wire.RestartRequest{Member: standby})
	if !box.IsRefusal(err, http.StatusConflict, first) {
		t.Errorf("another restart meanwhile: %v", err)
	}
	_, err = at.APIClient().Handoff(t.Context(), wire.HandoffRequest{To: at.ID})
	if !box.IsRefusal(err, http.StatusConflict, at.ID) {
		t.Errorf("a handoff to the one that is being restarted: %v", err)
	}
	impatient := b.StartOperation(box.Restart(wire.RestartRequest{Member: standby, Queue: "1s", Limit: limit}))
	patient := b.StartOperation(box.Restart(wire.RestartRequest{Member: standby, Queue: "5m", Limit: limit}))
	if o := b.AwaitOperation(impatient, endTime); o.Outcome == "done" || o.Reason == "" {
		t.Errorf("what was to wait for a second is %s after %.1f s: %s", o.Outcome, o.Seconds, o.Reason)
	} else {
		box.ErrorIfSlow(t, box.PeriodOf(t, o), 5*time.Second, "a wait of one second in the queue")
	}
	if got := box.RestartedNodes(nodes, b.NodePIDs()); len(got) > 0 {
		t.Errorf("%v were restarted while the first one was held", got)
	}
	box.Call(t, b.API().CancelOperation, first)
	b.HoldAll("")
	if o := b.AwaitOperation(first, endTime); o.Outcome != "canceled" || !slices.Equal(o.Done, []string{at.ID}) {
		t.Errorf("the canceled one is %s, through: %v: %s", o.Outcome, o.Done, o.Reason)
	}
	if o := b.AwaitOperation(patient, endTime); o.Outcome != "done" {
		t.Errorf("the one that waited is %s: %s", o.Outcome, o.Reason)
	}
	b.AwaitHealthy()
	want := []string{at.ID, standby}
	slices.Sort(want)
	if got := box.RestartedNodes(nodes, b.NodePIDs()); !slices.Equal(got, want) {
		t.Errorf("%v were restarted, and not %v", got, want)
	}
	b.CheckSlots(false)
}
