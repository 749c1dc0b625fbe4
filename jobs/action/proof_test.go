package action

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"roundtable/fsm"
)

// loseLog starts a firing, lets it pay or not, and recovers from a state that has not seen the outcome.
func (w *world) loseLog(paid bool) {
	must(w.t, w.apply(fsm.AbandonAttempt{ID: "pay", Attempt: w.start("pay").Work.Attempt}))
	stale := w.state
	if paid {
		w.want(fsm.EndFinal, "")
	}
	time.Sleep(time.Minute)
	w.state = stale.Recovered(fsm.Recovery{By: "m1", At: time.Now().UnixMilli()})
}

func TestWhatClearsAFiringAfterARecovery(t *testing.T) {
	const claimed = "already claimed today"
	for name, c := range map[string]struct {
		paid, prunesQuickly bool
		data                string
		refusals            map[string]string
		want                fsm.AttemptEnd
	}{
		"no block has the action":   {want: fsm.EndFinal},
		"a block may have it":       {paid: true, want: fsm.EndInDoubt},
		"the node lacks the blocks": {prunesQuickly: true, want: fsm.EndInDoubt},
		"a claim that is not due":   {paid: true, refusals: map[string]string{"compute": claimed}, want: fsm.EndLater},
		"a claim that is due": {prunesQuickly: true, refusals: map[string]string{"repeat": claimed},
			want: fsm.EndFinal},
		"funds for only one more": {
			paid: true, refusals: map[string]string{"repeat": "overdrawn balance"}, want: fsm.EndInDoubt,
		},
		"an action with an amount": {
			paid: true, data: `["bp","1.0000 SYS"]`, refusals: map[string]string{"repeat": "no"}, want: fsm.EndInDoubt,
		},
	} {
		inWorld(t, name, func(_ *testing.T, w *world) {
			w.loseLog(c.paid)
			w.prunesQuickly, w.refusals = c.prunesQuickly, c.refusals
			w.want(c.want, "")
		}, func(s *fsm.JobSpec) { s.Action.Data = cmp.Or(c.data, s.Action.Data) })
	}
}

func TestTheSpanIncludesTheLostPayment(t *testing.T) {
	for name, prunesQuickly := range map[string]bool{"with a block log": false, "without one": true} {
		inWorld(t, name, func(t *testing.T, w *world) {
			w.loseLog(true)
			w.prunesQuickly = prunesQuickly
			paidIn := uint32(slices.IndexFunc(w.blocks, func(b []string) bool { return len(b) > 0 }) + 1)
			span, err := w.sender.SpanOfDoubt(t.Context(), w.job())
			if at := w.timeOf(paidIn).UnixMilli(); err != nil || paidIn < span.First || paidIn > span.Last ||
				at < span.Since || at > span.Until {
				t.Errorf("got %+v (%v), want it to include block %d of %d", span, err, paidIn, at)
			}
		})
	}
}

func TestTheContractsWordDoesNotClearAFollower(t *testing.T) {
	for name, paid := range map[string]bool{"blocks": false, "the contract": true} {
		inWorld(t, name, func(t *testing.T, w *world) {
			share := w.job().Spec
			share.ID, share.When = "share", fsm.JobSchedule{Follows: "pay"}
			must(t, w.apply(fsm.PutJob{Spec: share, File: &fsm.JobFile{Digest: "1"}}))
			w.loseLog(paid)
			w.refusals = map[string]string{"repeat": "already claimed today"}
			w.want(fsm.EndFinal, "")
			if got := w.state.Jobs["share"].MayHaveFired(); got != paid {
				t.Errorf("the follower is marked: got %t, want %t", got, paid)
			}
		})
	}
}
