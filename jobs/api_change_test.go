package jobs

import (
	"net/http"
	"testing"
	"time"

	"roundtable/fsm"
)

func TestAPaymentIsNotForgottenBeforeFinalizing(t *testing.T) {
	w := newWorld(t)
	w.group.Set(func(held *fsm.State) {
		held.Level = 12
		for id, m := range held.Members {
			m.EntryVersion = 12
			held.Members[id] = m
		}
		payment := fsm.JobSpec{ID: "pay", Kind: fsm.JobAction, When: fsm.JobSchedule{After: time.Hour.Milliseconds()}}
		held.Jobs = map[string]fsm.Job{"pay": {Spec: payment, Revision: 1, Succeeded: time.Now().UnixMilli()}}
	})
	c := w.client("admin", "w")
	_, err := c.RemoveJob(t.Context(), "pay", false)
	wantError(t, err, http.StatusConflict, fsm.ErrJobInUse.Rule)
	_, err = c.RemoveJob(t.Context(), "pay", true)
	must(t, err)
}
