package serving

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"roundtable/cluster/health"
)

const (
	// MaxLag is how many blocks a node may lag behind a member that can stand in for it, and still serve.
	MaxLag = 6
	// lagTimeout is how long a node may exceed MaxLag. Blocks can arrive in bursts, and reach one node before another.
	lagTimeout = time.Second
	// hangTimeout is how long a node may stay unresponsive, on top of a request's own timeout of 2 or 3 s.
	hangTimeout = 5 * time.Second
	// SettleTime is how long a member must have been in service before load balancers are sure to have noticed.
	SettleTime = 3 * time.Second
)

// Input is what the local member knows at one moment.
type Input struct {
	Now  time.Time
	Down string // why the node cannot answer; "" if it can, however slowly
	Node Node
	// Received is the newest block in the node's log. A busy node logs a block long before its API shows it.
	Received uint32
	// Stuck is the time since the node's main thread last responded or applied a block. Mute is the time since the node
	// last answered any request, whether our get_info or a client's.
	Stuck, Mute time.Duration

	Offer  *health.Offer
	Others map[string]health.Peer // the other members that serve clients
}

// Verdict says whether the local member should serve clients.
type Verdict struct {
	Problem  string // why it does not serve; "" if it does
	CaughtUp bool
	Covered  bool // another member can stand in for it
	Settled  bool // load balancers have had time to notice that other member
}

// Judge decides whether the local member serves clients. The zero value is ready. It is not safe for concurrent use.
type Judge struct {
	Sync Sync

	serves         bool
	behindSince    time.Time
	inServiceSince map[string]time.Time // when each other member entered service
}

// Decide evaluates a new observation.
func (j *Judge) Decide(in Input) (v Verdict) {
	j.recordInService(in)
	own := health.Report{Offer: in.Offer, Head: in.Node.Head}
	head := max(in.Node.Head.Num, in.Received)
	var ahead, answering string
	var newest uint32
	for _, id := range slices.Sorted(maps.Keys(j.inServiceSince)) {
		p := in.Others[id]
		newest = max(newest, p.Report.Head.Num)
		if !Covers(p, own) {
			continue
		}
		settled := p.Report.Service == health.Serving || in.Now.Sub(j.inServiceSince[id]) >= SettleTime
		v.Covered = true
		v.Settled = v.Settled || settled
		if settled && head != 0 && p.Report.Head.Num > head+MaxLag {
			ahead = id
		}
		if settled && p.Report.Fit {
			answering = id
		}
	}
	if ahead == "" {
		j.behindSince = time.Time{}
	} else if j.behindSince.IsZero() {
		j.behindSince = in.Now
	}

	if in.Down == "" {
		v.CaughtUp = j.Sync.Observe(in.Node, newest, in.Now)
	}
	switch {
	case in.Down != "":
		v.Problem = in.Down
	case in.Mute >= hangTimeout:
		v.Problem = "the node does not answer at all"
	case in.Stuck >= hangTimeout && answering != "":
		v.Problem = "the node is hung, but " + answering + "'s node is responding"
	case !v.CaughtUp:
		v.Problem = notSyncedReason(in.Node)
	case ahead != "" && (!j.serves || in.Now.Sub(j.behindSince) >= lagTimeout):
		v.Problem = "the node is behind the node of " + ahead
	}
	j.serves = v.Problem == ""
	return v
}

func (j *Judge) recordInService(in Input) {
	seen := map[string]time.Time{}
	for id, p := range in.Others {
		if !InService(p) {
			continue
		}
		seen[id] = j.inServiceSince[id]
		if seen[id].IsZero() {
			seen[id] = in.Now
		}
	}
	j.inServiceSince = seen
}

func notSyncedReason(n Node) string {
	if n.Head.Slot == 0 {
		return "the node is not synced yet"
	}
	blockTime := time.UnixMilli(n.Head.Slot.UnixMilli()).UTC()
	return fmt.Sprintf("the node is not synced yet: its newest block is from %s", blockTime.Format("2006-01-02 15:04 MST"))
}
