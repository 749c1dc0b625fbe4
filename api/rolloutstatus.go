package api

import (
	"strconv"
	"strings"
	"time"

	"roundtable/cluster/control/operations"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func viewRollout(s *fsm.State, peers map[string]health.Peer, now time.Time) Rollout {
	status := operations.StatusOfRollout(s, peers, now)
	v := Rollout{State: status.State, Reason: masked(status.Reason), Revision: s.Cluster.Overlaid}
	if status.Operation != 0 {
		v.Operation = strconv.FormatUint(status.Operation, 10)
	}
	if o, ok := s.Operation(status.Discarded); ok {
		v.Discarded, v.DiscardedRevision = strconv.FormatUint(o.ID, 10), o.Roll.Overlaid
	}
	return v
}

// rolloutAlarms report a change of the configuration that did not reach the nodes. A configuration that failed and is
// still on a member's disk has an alarm of its own.
func (v sight) rolloutAlarms(say sayer) {
	status := operations.StatusOfRollout(v.state, v.peers, v.now)
	if o, ok := v.state.Operation(status.Discarded); ok {
		d := say(configFailed, "the new overlay failed and was rolled back by rollout %d: %s", o.ID, gist(o.Reason)).
			about("overlay").since(o.Ended).hint("roundtable operations %d", o.ID)
		if v.now.Sub(time.UnixMilli(o.Ended)) > day { // the nodes are well, and the change may have been given up
			d.severity(Info)
		}
		return
	}
	if o, ok := v.state.Operation(status.Operation); ok && status.State == operations.RolloutFailed && !v.failedOnDisk() {
		say(configFailed, "a node still waits for a rollout of its configuration: rollout %d %s%s", o.ID, o.Outcome, because(": ", gist(o.Reason))).
			about("rollout").since(o.Ended).hint("roundtable rollout --wait")
	}
}

// gist is an operation's reason without its hint and the node's last lines, which the operation itself shows.
func gist(reason string) string {
	reason, _, _ = strings.Cut(reason, " (hint: ")
	reason, _, _ = strings.Cut(reason, "; its last lines: ")
	return strings.ReplaceAll(reason, ": manager: ", ": ")
}

// failedOnDisk reports whether a member still offers a configuration that failed there.
func (v sight) failedOnDisk() bool {
	for _, h := range v.state.Homes {
		if h.Refused != "" && h.Runs.Offers == h.Refused {
			return true
		}
	}
	return false
}
