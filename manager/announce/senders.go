package announce

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"roundtable/cluster/health"
)

const (
	backupDelay     = time.Minute      // how long the second member waits for the first one to send
	backupDelayStep = 10 * time.Second // added for the third member, and again for all others
	noLeaderDelay   = 15 * time.Second // added without a leader: the other members may have one, and send
	promotionDelay  = 3 * time.Second  // a better rank must hold this long: gossip can miss a member briefly

	// Members that retry the same receiver take turns. Each may begin only at the start of its turn, which leaves time
	// for the next one to hear of a success.
	retryTurn      = 5 * time.Second
	retryTurnStart = 2 * tickInterval
)

// The names of the receivers.
const (
	webhook = "webhook"
	onEvent = "on_event"
)

// senderReport is health.Report.Told, as JSON: the member's receivers by name.
type senderReport map[string]receiverReport

type receiverReport struct {
	Failing bool     `json:"failing,omitempty"`
	Log     sentLog  `json:"log,omitempty"`
	Active  []string `json:"active,omitempty"` // see tracker.active
}

// decodeReport reads a member's last report. It accepts any bytes. An older member does not share a log that this one
// can read, so both may send the same event.
func decodeReport(p health.Peer) (report senderReport) {
	if !p.Report.Tells || json.Unmarshal(p.Report.Told, &report) == nil {
		return report
	}
	failing := slices.ContainsFunc(p.Alerts, func(a health.Alert) bool { return a.Code == "notification_failed" })
	return senderReport{webhook: {Failing: failing}, onEvent: {Failing: failing}}
}

// peerReport is another member's report, decoded.
type peerReport struct {
	health.Peer
	receivers senderReport
}

// decodePeers returns the other members' reports. It reuses the unchanged ones from its previous result.
func decodePeers(self string, peers map[string]health.Peer, previous map[string]peerReport) map[string]peerReport {
	reports := map[string]peerReport{}
	for id, p := range peers {
		switch old := previous[id]; {
		case id == self:
		case p.Report.Tells && old.Report.Tells && bytes.HasPrefix(p.Report.Told, []byte("{")) &&
			bytes.Equal(p.Report.Told, old.Report.Told):
			reports[id] = peerReport{p, old.receivers}
		default:
			reports[id] = peerReport{p, decodeReport(p)}
		}
	}
	return reports
}

// senders describes the other members that have a certain receiver.
type senders struct {
	logs    []sentLog
	active  map[string]bool // the keys of the open alerts that a live one observes
	count   int             // of the live ones
	before  int             // how many of them rank before this member
	failing bool            // some of them cannot deliver to it
}

// findSenders reads the peers' reports about one receiver.
func findSenders(name, self string, peers map[string]peerReport) senders {
	s := senders{active: map[string]bool{}}
	for member, p := range peers {
		r, has := p.receivers[name]
		if s.logs = append(s.logs, r.Log); !has || !p.Alive {
			continue
		}
		for _, key := range r.Active {
			s.active[key] = true
		}
		if p.Report.Leaving {
			continue
		}
		s.count++
		s.failing = s.failing || r.Failing
		if member < self {
			s.before++
		}
	}
	return s
}

// senderDelay returns how long a member leaves something that is due to the others. It is short enough for the last
// member to report an outage within two minutes.
func senderDelay(rank int, noLeader bool) (delay time.Duration) {
	if rank > 0 {
		delay = backupDelay + time.Duration(min(rank-1, 2))*backupDelayStep
	}
	if noLeader {
		delay += noLeaderDelay
	}
	return delay
}

// isTurnForEnds keeps members from sending the same end at the same moment. Their delays cannot do that, since each has
// counted its own recurrences.
func isTurnForEnds(in input) bool {
	const turn, turns = 3 * time.Second, 3
	into := in.now.Sub(in.now.Truncate(turns*turn)) - time.Duration(in.rank%turns)*turn
	return in.others.count == 0 || into >= 0 && into < turn/2
}

// mayRetry reports whether it is this member's turn to try a failed receiver again.
func (s senders) mayRetry(now time.Time) bool {
	round := time.Duration(s.count+1) * retryTurn
	intoTurn := now.Sub(now.Truncate(round)) - time.Duration(s.before)*retryTurn
	return !s.failing || intoTurn >= 0 && intoTurn < retryTurnStart
}

// nobodyDelivers reports whether some member has a receiver, but no live member has one that works. A receiver counts
// as working until an attempt fails or its file is unusable.
func nobodyDelivers(members []string, peers map[string]health.Peer) bool {
	configured := false
	for _, id := range members {
		for _, r := range decodeReport(peers[id]) {
			if peers[id].Alive && !r.Failing {
				return false
			}
			configured = true
		}
	}
	return configured
}

// rank is the number of members that send to a receiver before this one does.
type rank struct {
	current     int
	betterSince time.Time // since when a better rank has been observed; zero if it is not
}

// update returns the rank after an observation. It worsens at once, and improves after promotionDelay.
func (r *rank) update(observed int, now time.Time) int {
	switch {
	case observed >= r.current:
		*r = rank{current: observed}
	case r.betterSince.IsZero():
		r.betterSince = now
	case now.Sub(r.betterSince) >= promotionDelay:
		*r = rank{current: observed}
	}
	return r.current
}
