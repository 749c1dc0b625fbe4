package announce

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// input is the tracker's view of the cluster at one moment.
type input struct {
	now            time.Time
	alerts         []wire.Alert
	history        []fsm.Event
	verdict        wire.Production
	production     production
	others         senders
	noLeader       bool
	contended      bool // this member and another both retry the receiver
	heartbeatWaits bool // the heartbeat is withheld until some member delivers a message
	someAbsent     bool // a member is not alive
	noProducer     bool // the cluster has only relays
	yielded        bool // a node outside the cluster is producing
	startingUp     bool // too early to send: the peers' reports may not have arrived
}

// filter selects the events that the operator has configured.
type filter struct {
	severity string
	history  []string
	repeat   time.Duration // 0: never
}

// tracker decides which events this member sends to one receiver, and when. It has no clock and does no I/O.
type tracker struct {
	filter filter
	log    sentLog
	alerts map[string]*trackedAlert
	views  views // this member's own, and those that it hears

	startedAt time.Time // of the first update
	untracked int       // alerts for which the last update had no room

	production      production
	productionSince time.Time

	historyReader
}

func newTracker() *tracker { return &tracker{alerts: map[string]*trackedAlert{}, log: sentLog{}} }

// update processes the input and returns the notifications that this member must send now.
func (t *tracker) update(in input) []notification {
	t.startedAt = notAfter(cmp.Or(t.startedAt, in.now), in.now)
	for _, log := range in.others.logs {
		t.log.merge(log, in.now)
	}
	t.log.prune(in.now)
	t.readHistory(in)
	t.settle(in)
	if in.startingUp {
		return nil
	}
	due := t.compare(t.want(in, false), in)
	if !slices.ContainsFunc(due, t.oursToSend(in)) {
		return nil
	}
	return mostUrgent(t.compare(t.want(in, true), in))
}

// oursToSend returns a test of whether the members that rank before this one have had their time to send something.
// That time starts anew with this manager, since the others may have been down too.
func (t *tracker) oursToSend(in input) func(notification) bool {
	return func(n notification) bool {
		hasWaited := in.now.Sub(latest(n.since, t.startedAt)) >= senderDelay(in.others.rank, in.noLeader)
		return hasWaited && (!n.needsTurn || in.isTurn())
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
