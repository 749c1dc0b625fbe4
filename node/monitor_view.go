package node

import (
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

// View is the state of the chain as seen by the local node. It is immutable once published.
type View struct {
	Running bool   // the API responds, and the process (if watched) is up
	Healthy bool   // Running, the main thread responds, and production is not stalled
	Reason  string // why not Healthy; "" if it is
	Failure string // the error of the last get_info; "" if it succeeded, or none was sent

	Head         chain.Block
	HeadProducer string
	HeadAt       time.Time // when this process first reported this head, by the manager's clock; zero without a head
	LIB          uint32
	LIBID        string
	LIBAt        time.Time // when this LIB was first seen, by the manager's clock; zero without a LIB
	ChainID      string
	Version      string // v1.2.2
	Earliest     uint32 // the oldest available block
	// Irreversible means that the node applies only final blocks. Head is then the newest block received.
	Irreversible bool

	PausedKnown bool
	Paused      bool
	PausedSince time.Time // when Paused got its current value; zero while unknown
	Stalled     bool      // unpaused, but it missed StallSlots slots and the head has not moved (fact 12); it stays Healthy
	Stuck       bool      // a request that needs the main thread, or get_info itself, timed out
	Syncing     bool      // the chain has other producers, and the head is an old block that has just arrived

	PeersKnown    bool
	Peers         int // connected, handshake done
	PeerAddresses []string
	PeerHead      uint32 // highest head that a connected peer reported in its handshake; not verified
	ScheduleKnown bool
	Schedule      nodeapi.Schedule // active
	Pending       nodeapi.Schedule // has no producers if no schedule is pending
	Savanna       bool             // instant finality is active
	Votes         Votes            // zero without Savanna
	DB            nodeapi.DBSize   // zero without db_size_api_plugin

	// Voters maps each public BLS key in the active and pending finalizer policies to the slot of the newest block it
	// voted for, or 0. It is empty without Savanna, and nil unless the node is running and answered the last poll.
	Voters map[string]chain.Slot
	// LIBSlot is the slot of the LIB, or 0 if unknown.
	LIBSlot chain.Slot

	LastProduced       chain.Block // from the log: 16-digit id, not authenticated
	LastProducedAt     time.Time
	LastReceived       chain.Block
	LastReceivedAt     time.Time
	LastNotProducing   string    // reason of the last `Not producing block because`
	LastNotProducingAt time.Time // when that line arrived, by the manager's clock
	Skipped            uint64    // blocks not passed to OnBlock: a gap exceeded MaxGap, or the block log lacks them
}

// withoutBlockFields returns the view without the fields that every block changes.
func (v *View) withoutBlockFields() *View {
	s := *v
	s.Head = chain.Block{}
	s.HeadProducer = ""
	s.HeadAt = time.Time{}
	s.LIB = 0
	s.LIBID = ""
	s.LastProduced = chain.Block{}
	s.LastProducedAt = time.Time{}
	s.LastReceived = chain.Block{}
	s.LastReceivedAt = time.Time{}
	s.LIBAt = time.Time{}
	s.LastNotProducingAt = time.Time{}
	s.Votes.Own = 0
	s.Votes.Others = 0
	s.Voters = nil
	s.DB = nodeapi.DBSize{}
	s.PeerHead = 0
	s.LIBSlot = 0
	s.Earliest = 0
	return &s
}

// Lag is the difference between now and the head's timestamp.
func (v *View) Lag(now time.Time) time.Duration {
	if v.Head.Slot == 0 {
		return 0
	}
	return now.Sub(time.UnixMilli(v.Head.Slot.UnixMilli()))
}

// scheduleOutdated reports whether the schedule may have changed since it was fetched: the head's producer does not
// match it, or recent slots were empty and may have been reassigned to another producer.
func (v *View) scheduleOutdated(now time.Time) bool {
	names := v.Schedule.Names()
	lag := v.Lag(now)
	// With an old head, the node is syncing, or the schedule was already requested when the head was more recent.
	if len(names) == 0 || lag > maxLiveBlockAge {
		return false
	}
	return names[v.Head.Slot.Owner(len(names))] != v.HeadProducer || lag > 2*chain.SlotMillis*time.Millisecond
}

// stalled reports whether our producers missed at least limit slots, with one slot of grace. It counts from the head or
// from since (the time production was allowed), whichever is later.
func stalled(schedule []string, ours []string, head chain.Slot, since, now time.Time, limit int) bool {
	if len(schedule) == 0 || since.IsZero() {
		return false
	}
	from := max(head+1, chain.SlotAt(since.UnixMilli())+2)
	to := chain.SlotAt(now.UnixMilli())
	if to > from+chain.Slot(len(schedule)+1)*chain.WindowSlots { // one full round is enough
		from = to - chain.Slot(len(schedule)+1)*chain.WindowSlots
	}
	n := 0
	for s := from; s < to; s++ {
		if slices.Contains(ours, schedule[s.Owner(len(schedule))]) {
			n++
		}
	}
	return n >= limit
}

const (
	// A block that arrives this late does not come from a live chain.
	maxLiveBlockAge = chain.WindowSlots * chain.SlotMillis * time.Millisecond
	// A node that is syncing or looking for peers gets a new head within this time.
	maxSyncSilence = 20 * time.Second
)

// syncing reports whether the node is still catching up with a chain that has other producers. Comparing members' heads
// is not enough: if all of them start from the same old snapshot, only the clock shows that they are behind. nodeos
// would then produce on the old head, because it runs with enable-stale-production. If an old head does not advance for
// maxSyncSilence, the chain has halted, and production must continue from there. If all slots are ours, the head is
// always current.
func (v *View) syncing(ours []string, now time.Time) bool {
	return !chain.Gapless(v.Schedule.Names(), func(p string) bool { return slices.Contains(ours, p) }) &&
		v.Lag(v.HeadAt) > maxLiveBlockAge && now.Sub(v.HeadAt) < maxSyncSilence
}

func (v *View) setHealth(process State) {
	v.Healthy = false
	v.Reason = ""
	switch {
	case !v.Running && process == StateBackoff:
		v.Reason = "the node is waiting to be started again"
	case !v.Running && process != "" && process != StateRunning:
		v.Reason = "the node is " + string(process)
	case !v.Running:
		v.Reason = "HTTP does not answer"
	case v.Stuck:
		v.Reason = "the main thread does not answer"
	case v.Syncing:
		v.Reason = "it is syncing: its newest block is from " + time.UnixMilli(v.Head.Slot.UnixMilli()).UTC().Format("2006-01-02 15:04 MST")
	default:
		v.Healthy = true
	}
}
