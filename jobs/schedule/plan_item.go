package schedule

import (
	"cmp"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// sweep returns the command that deletes or unlists a job's expired output item, or nil, and when it became due. An
// item that cannot be removed now does not hold up the others.
func (l *planner) sweep(j fsm.Job) (command fsm.Command, since int64) {
	var elsewhere *fsm.Runner
	chosen := false
	reason := ""
	reached := control.ChainTimeReached(l.state, l.peers, l.at).UnixMilli()
	for _, item := range j.Items {
		if !item.Expired(reached) {
			continue
		}
		at := item.Expires
		if item.Failures > 0 {
			at = l.pauseEnd(item.Tried, backoff(j.Spec.ID, removalPause, item.Failures, item.Tried))
		}
		if at > l.millis() || (command != nil && at >= since) {
			continue
		}
		member, known := l.state.Members[item.Member]
		fire := newFire(j)
		fire.Item = item.Name()
		switch {
		case item.Member == "" && !j.Spec.Removes, item.Member != "" && (!known || j.Spec.Kind != fsm.JobCommand):
			command = fsm.ForgetItem{ID: j.Spec.ID, Item: item.Name()}
			since = at
		case item.Member == "":
			if !chosen {
				elsewhere, reason = l.choose(j, "", 0)
				chosen = true
			}
			fire.On = elsewhere
			if reason == "" && !j.Orphaned() {
				command = fire
				since = at
			}
		case cmp.Or(l.whyUnavailable(item.Member), l.limitBlocker(j)) == "":
			// deleting a file needs no node, and the holder may do it
			fire.On = &fsm.Runner{Member: item.Member, Incarnation: member.Incarnation}
			command = fire
			since = at
		}
	}
	return command, since
}
