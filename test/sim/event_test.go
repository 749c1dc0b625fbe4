package sim_test

import (
	"slices"
	"strings"
	"time"

	"roundtable/chain"
)

// event is one or several steps until the cluster had recovered.
type event struct {
	steps  []step
	at     uint64 // missed slots from here to the next event are attributed to it
	until  uint64
	missed []uint64
}

func (e event) kind() string {
	var names []string
	for _, st := range e.steps {
		name := st.Kind
		if st.Who != "" && st.Kind != "handoff" {
			name += " " + st.Who
		}
		if st.Way != "" {
			name += " " + st.Way
		}
		names = append(names, name)
	}
	if len(names) > 2 && !e.isMeeting() {
		return "storm"
	}
	return strings.Join(names, " + ")
}

// group is the kind, less specific for several steps.
func (e event) group() string {
	switch {
	case e.isMeeting():
		return "meeting"
	case len(e.steps) > 2:
		return "storm"
	case len(e.steps) == 2:
		return e.steps[0].Kind + " + " + e.steps[1].Kind
	}
	return e.kind()
}

// limit returns how many slots the event may miss in a schedule's world.
func (e event) limit(s schedule) int {
	const sentEarly = span(450 * time.Millisecond) // the last block of a window, by nodeos
	switch gaps, full := s.Producers > 1, s.Fill > 0; {
	case e.isMeeting():
		return 0
	case gaps && e.kind() == "signer-slow holder" && e.steps[0].By+s.P2P-slices.Min(s.Skew[:]) >= sentEarly:
		return 1 // that block misses the next producer, whatever the lease
	case gaps && len(e.steps) == 1 && e.kind() == "peerless holder":
		return chain.WindowSlots // what it signs while it is cut off loses against the others' fork
	case full && len(e.steps) == 1 && e.kind() == "peerless holder":
		return 2 // while it waits for its next window, a member that lacks only this many of its blocks is fit, and takes over
	case len(e.steps) == 1:
		return kinds[e.steps[0].Kind].limit(e.steps[0])
	case len(e.steps) == 2 && e.steps[0].Kind == "operation":
		return kinds[e.steps[1].Kind].limit(e.steps[1]) + 6 // the lease moves meanwhile, possibly to the affected member
	case e.group() == "handoff + kill":
		return 6
	}
	return unlimited
}
