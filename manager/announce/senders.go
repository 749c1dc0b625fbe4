package announce

import (
	"encoding/json"
	"slices"
	"time"

	"roundtable/cluster/health"
)

const (
	backupDelay     = time.Minute      // how long the second member waits for the first one to send
	backupDelayStep = 10 * time.Second // added for the third member, and again for all others
	noLeaderDelay   = 15 * time.Second // added without a leader: the other members may have one, and send
	retryTurn       = 5 * time.Second  // of the members that retry the same receiver
	endTurn         = 3 * time.Second  // for all-clears, whose waits differ since each member counts its own recurrences
	promotionDelay  = 5 * time.Second  // a silent member keeps its rank this long, since gossip can miss it briefly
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

// senders describes the other members that have a certain receiver.
type senders struct {
	logs    []sentLog
	active  []string // the keys of the open alerts that a live one observes
	count   int      // of the live ones
	before  int      // how many of them rank before this member
	failing bool     // some of them cannot deliver to it
}

// findSenders reads the peers' reports about one receiver.
func findSenders(name, self string, peers map[string]health.Peer, now time.Time) (s senders) {
	for member, p := range peers {
		if member == self {
			continue
		}
		if r, has := decodeReport(p)[name]; has {
			s.add(r, p, member < self, now)
		}
	}
	return s
}

func (s *senders) add(r receiverReport, p health.Peer, ranksBefore bool, now time.Time) {
	if !p.Alive && now.Sub(p.Seen) > promotionDelay {
		return
	}
	if s.logs, s.active = append(s.logs, r.Log), append(s.active, r.Active...); p.Report.Leaving {
		return
	}
	s.count++
	s.failing = s.failing || r.Failing
	if ranksBefore {
		s.before++
	}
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

// isTurn makes members take turns of a given length. Each may begin only at the start of its turn, which leaves time
// for the next one to hear of a success.
func (s senders) isTurn(now time.Time, length time.Duration) bool {
	into := now.Sub(now.Truncate(time.Duration(s.count+1)*length)) - time.Duration(s.before)*length
	return s.count == 0 || into >= 0 && into < length/2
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
