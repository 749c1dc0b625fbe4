package model

import (
	"fmt"

	"roundtable/chain"
	"roundtable/fsm"
)

// answer is the newest lease that a leader has sent to a process [S16]. The zero value is none.
type answer struct{ epoch, last, incarnation uint8 }

func (a answer) lease(m int) fsm.Lease {
	return fsm.Lease{Epoch: uint64(a.epoch), Incarnation: process(m, a.incarnation), Last: chain.Slot(a.last)}
}

// answerSteps lists the answers that may reach manager m: any open lease of its member that the log has ever had,
// however late, and even if it never asked.
func (t *table) answerSteps(w world, m int, out []step) []step {
	me := w.members[m]
	receive := func(epoch uint64, incarnation string, last uint8) {
		for n := range me.incarnation + 1 {
			a := answer{uint8(epoch), last, n}
			if incarnation == process(m, n) && fsm.IsNewerLeaseAnswer(a.lease(m), me.answer.lease(m)) {
				to := w
				to.members[m].answer = a
				out = append(out, step{to, func() string {
					return fmt.Sprintf("%s is told that epoch %d reaches slot %d", who(process(m, me.incarnation)), epoch, last)
				}})
			}
		}
	}
	for _, state := range w.log[:w.logged+1] {
		if l := t.states[state].Lease; l.Open() {
			receive(l.Epoch, l.Incarnation, uint8(l.Last))
		}
	}
	for _, id := range w.sent[:w.nsent] {
		if p := t.proposals[id]; p.kind == "extend" && !t.rules.Committed {
			receive(p.epoch, p.incarnation, p.last)
		}
	}
	return out
}

// knownLease returns the lease by which manager m acts: the applied one, as extended by the real rule.
func (t *table) knownLease(w world, m int) fsm.Lease {
	applied, told := t.view(w, m).Lease, w.members[m].answer.lease(m)
	if !t.rules.SameEpoch && told.Open() {
		told.Epoch = applied.Epoch
	}
	return fsm.ExtendByLeaseAnswer(applied, told)
}
