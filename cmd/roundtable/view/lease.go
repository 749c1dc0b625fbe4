package view

import (
	"fmt"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

const maxPastLeases = 8

// Lease prints the lease, the candidates for it and earlier leases. It returns how many of those it left out.
func Lease(w *term.Printer, l wire.Lease) (omitted int) {
	w.Para("", "lease     ", leaseLine(l))
	if l.Epoch > 0 && !revokedByRecovery(l) {
		w.Para("", "granted   ", fmt.Sprintf("from slot %d (%s); now is slot %d", l.First, DateTime(l.FirstAt), l.Slot))
	}
	if l.Reserve != nil {
		w.Para("", "reserve   ", reserveLine(*l.Reserve))
	}
	w.Line("")
	rows := [][]any{}
	for i, c := range l.Candidates {
		rows = append(rows, []any{i + 1, c.Member, yesOrRedNo(c.Fit), OrDash(c.Reason)})
	}
	w.Table([]string{"#", "candidate", "fit", "reason"}, rows)
	if len(l.Past) == 0 {
		return 0
	}
	w.Line("")
	rows = [][]any{}
	for _, p := range l.Past[:min(len(l.Past), maxPastLeases)] {
		end := "expired"
		if p.Holder == "" {
			end = "recovery"
		} else if p.Released {
			end = "released"
		}
		rows = append(rows, []any{p.Epoch, OrDash(p.Holder), p.First, p.Last, DateTime(p.FirstAt), end})
	}
	w.Table([]string{"epoch", "holder", "first", "last", "from", "end"}, rows)
	return len(l.Past) - len(rows)
}

// revokedByRecovery reports whether a recovery revoked the lease, so that it has no holder.
func revokedByRecovery(l wire.Lease) bool { return l.Released && l.Holder == "" }

func leaseLine(l wire.Lease) string {
	switch {
	case l.Epoch == 0:
		return "none yet: " + l.Reason
	case revokedByRecovery(l):
		return fmt.Sprintf("epoch %d, without a holder since the recovery: %s", l.Epoch, l.Reason)
	case l.Released:
		return fmt.Sprintf("epoch %d, released by %s at slot %d: %s", l.Epoch, l.Holder, l.Last, l.Reason)
	case l.SlotsLeft < 0:
		return fmt.Sprintf("epoch %d, held by %s, ended with slot %d, %s ago: %s", l.Epoch, l.Holder, l.Last,
			Plural(int(-l.SlotsLeft), "slot"), l.Reason)
	case l.Last < l.Slot:
		return fmt.Sprintf("epoch %d, %s may sign up to slot %d (%s), and its next extension is due: %s", l.Epoch, l.Holder,
			l.Last, clockMillis(l.LastAt), l.Reason)
	}
	return fmt.Sprintf("epoch %d, %s may sign up to slot %d (%s), %s from now: %s", l.Epoch, l.Holder, l.Last,
		clockMillis(l.LastAt), Plural(int(l.SlotsLeft), "slot"), l.Reason)
}

func reserveLine(r wire.Reserve) string {
	switch {
	case r.Ms == nil:
		return "unknown: " + r.Reason
	case r.Fixed:
		return fmt.Sprintf("fixed at %s: %s", Plural(int(*r.Ms/chain.SlotMillis), "slot"), r.Reason)
	}
	return fmt.Sprintf("%d ms of at most %d: %s", *r.Ms, r.LimitMs, r.Reason)
}

// Raft prints the raft state of members.
func Raft(w *term.Printer, list []wire.RaftAll) {
	rows := [][]any{}
	for _, m := range list {
		if m.Raft == nil {
			rows = append(rows, []any{m.Member, term.Red.Paint("no answer")})
			continue
		}
		s := m.Raft
		contact := "never"
		if s.LastContactMs >= 0 {
			contact = fmt.Sprintf("%d ms", s.LastContactMs)
		}
		var state any = s.State
		if s.Stalled {
			state = term.Red.Paint(s.State + ", disk not responding")
		}
		rows = append(rows, []any{
			m.Member, state, s.Term, OrDash(s.Leader), s.LastIndex, s.CommitIndex, s.AppliedIndex, contact,
			textutil.FormatSize(s.LogBytes),
		})
	}
	w.Table([]string{"member", "state", "term", "leader", "last", "commit", "applied", "contact", "folder"}, rows)
	for _, m := range list {
		if m.Raft == nil {
			w.Line("%s: %s", m.Member, m.Error)
		}
	}
}

// Peers prints the raft group as one member sees it.
func Peers(w *term.Printer, s wire.RaftStatus) {
	rows := [][]any{}
	for _, p := range s.Peers {
		rows = append(rows, []any{p.ID, p.Address, p.Suffrage, yesOrRedNo(p.Alive), p.AppliedIndex})
	}
	w.Table([]string{"server", "address", "suffrage", "alive", "applied"}, rows)
}
