package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// incident is one line for all that the history says of the same trouble.
type incident struct {
	Event
	from, to int64 // Unix ms: slots that were missed then belong to it; 0: none do
	at       int64
	missed   int
	windows  int    // of a line for missed slots alone
	filled   bool   // it includes a range with an unknown number of windows
	lost     string // the holder that a failover replaced
	costly   bool   // no incident unless slots were missed
}

const (
	before = 15 * time.Second // a failover: as long ago its first missed slot may be
	after  = 2 * time.Second  // and so long after it the new holder may need
	series = 10 * time.Minute // missed slots within this time are one incident
)

// incidents lists what went wrong, newest first. now is Unix ms.
func incidents(history []fsm.Event, now int64) []Event {
	var list []*incident
	for _, e := range history {
		if i := incidentOf(e, now); i != nil {
			list = append(list, i)
		}
	}
	list = addMissed(joinLost(list), history)
	slices.SortStableFunc(list, func(a, b *incident) int { return cmp.Compare(b.Index, a.Index) })
	events := []Event{}
	for _, i := range list {
		switch {
		case i.missed == 0 && i.costly:
			continue
		case i.missed == 0:
		case i.Text == "":
			i.Text = slots(i.missed) + " missed"
			if i.windows > 1 && !i.filled {
				i.Text += fmt.Sprintf(" in %d windows", i.windows)
			}
		default:
			i.Text += "; " + slots(i.missed) + " missed"
		}
		events = append(events, i.Event)
	}
	return events
}

func slots(n int) string {
	if n == 1 {
		return "1 slot"
	}
	return fmt.Sprintf("%d slots", n)
}

// incidentOf is the incident that a line of the history tells; nil for another line.
func incidentOf(e fsm.Event, now int64) *incident {
	i := &incident{Event: viewEvent(e), at: e.At}
	lost, failover := e.Failover()
	switch kind, _, _ := strings.Cut(e.Kind, "."); {
	case failover:
		_, why, _ := strings.Cut(e.Text, lost+": ")
		i.Text, i.lost = "failover from "+lost+" to "+e.Subject+because(": ", why), lost
		i.from, i.to = e.At-before.Milliseconds(), e.At+after.Milliseconds()
	case e.Kind == "lease.granted" || e.Kind == "lease.transferred":
		if _, why, ok := strings.Cut(e.Text, ": "); ok {
			i.Text = e.Subject + " got the lease: " + why
		} else {
			i.Text = "handoff to " + e.Subject
		}
		i.costly, i.from, i.to = true, e.At-before.Milliseconds(), e.At+after.Milliseconds()
		return i
	case e.Kind == fsm.QuorumLost, e.Kind == fsm.ProductionWithheld:
		i.from, i.to = e.Since, cmp.Or(e.Until, now)
	case e.Kind == fsm.MemberLost, e.Kind == fsm.MemberBack:
	case kind == "alarm", e.Kind == "backup.damaged":
	case e.Kind == "cluster.recovered":
		without, _, _ := strings.Cut(e.Text, ";")
		i.Text = e.Subject + " recovered the cluster " + without
		return i
	case e.Kind == "operation.failed" || e.Kind == "operation.expired":
		if strings.HasPrefix(e.Text, fsm.KindHandoff) { // it left production where it was, and who asked for it was told
			return nil
		}
		return i // it names itself
	default:
		return nil
	}
	if e.Subject != "" && !failover {
		i.Text = e.Subject + ": " + e.Text
	}
	return i
}

// joinLost makes one line of a member's loss and return, and of the failover that it caused.
func joinLost(list []*incident) []*incident {
	open := map[string]*incident{} // by member
	return slices.DeleteFunc(list, func(i *incident) bool {
		switch last := open[i.Subject]; {
		case i.lost != "":
			open[i.lost] = i
		case i.Kind == fsm.MemberLost:
			if last != nil && last.lost == i.Subject && i.at-last.at < series.Milliseconds() {
				last.Since = i.Since
				return true
			}
			open[i.Subject] = i
		case i.Kind == fsm.MemberBack && last != nil:
			_, text, _ := strings.Cut(i.Text, ": ")
			if last.lost != "" {
				text = i.Subject + " was " + text
			}
			last.Text += "; " + text
			last.Until = i.Until
			delete(open, i.Subject)
			return true
		}
		return false
	})
}

// addMissed adds the slots that were missed to the incidents that explain them, and those that none explains as incidents of their own.
func addMissed(list []*incident, history []fsm.Event) []*incident {
	var alone *incident
	var ended int64 // its last window
	newest, told := map[chain.Slot]int{}, map[chain.Slot]bool{}
	for _, e := range history { // a window has another line for each correction
		if first, _, missed, ok := missedIn(e); ok {
			newest[first] = missed
		}
	}
	for _, e := range history {
		first, last, _, ok := missedIn(e)
		if !ok || told[first] || newest[first] == 0 {
			continue
		}
		told[first] = true
		begin, end := first.UnixMilli(), (last + 1).UnixMilli()
		if cause := causeOf(list, begin, end); cause != nil {
			cause.missed += newest[first]
			continue
		}
		if alone == nil || begin-ended > series.Milliseconds() {
			alone = &incident{Event: viewEvent(e)}
			alone.Text, alone.Since = "", stamp(begin)
			list = append(list, alone)
		}
		alone.windows++
		alone.filled = alone.filled || e.Kind == "round.filled"
		alone.missed += newest[first]
		alone.Index, alone.At, ended = e.Index, stamp(e.At), max(ended, end)
		alone.Since, alone.Until = min(alone.Since, stamp(begin)), stamp(ended)
	}
	return list
}

// missedIn reads a line of the history about missed slots: the range, and how many were missed in it.
func missedIn(e fsm.Event) (first, last chain.Slot, missed int, ok bool) {
	var due int
	switch e.Kind {
	case "round.missed", "round.corrected":
		_, err := fmt.Sscanf(e.Text, "%d of %d slots in the window from slot %d", &missed, &due, &first)
		return first, first + chain.WindowSlots - 1, missed, err == nil
	case "round.filled":
		_, err := fmt.Sscanf(e.Text, "%d of %d slots were missed from slot %d to %d", &missed, &due, &first, &last)
		return first, last, missed, err == nil
	}
	return 0, 0, 0, false
}

// causeOf is the incident during which a window passed; rather one that is an incident in any case.
func causeOf(list []*incident, begin, end int64) *incident {
	for _, costly := range []bool{false, true} {
		for _, i := range list {
			if i.to != 0 && i.costly == costly && begin <= i.to && end >= i.from {
				return i
			}
		}
	}
	return nil
}
