package jobs

import (
	"cmp"
	"encoding/json"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
)

const (
	// An expired item (a job's artifact) raises an alert after this many failed removals, or after this delay (for
	// example, if its member is lost).
	maxRemovalFailures = 3
	maxRemovalDelay    = 6 * time.Hour

	nearlyFullRatio = 0.875
)

func (j job) checkRemovals() {
	var first fsm.Item
	stuck := 0
	problem := ""
	for _, item := range j.Items {
		// Ignore the delay while the job is running: a removal may be queued behind a long run or other slow removals.
		late := item.Expires != 0 && age(j.snapshot, item.Expires) > maxRemovalDelay && j.Firing.Running() == 0
		if item.Failures >= maxRemovalFailures || (late && !j.snapshot.Leaderless()) {
			first = cmp.Or(first, item)
			stuck++
		}
		problem = cmp.Or(item.Problem, problem) // only the newest failure records a problem
	}
	if stuck == 0 {
		return
	}
	if first.Member != "" && first.Member != j.snapshot.Self && !j.snapshot.Peers[first.Member].Alive {
		problem = "member " + first.Member + " is not alive"
	}
	d := j.add(wire.AlertJobItemStuck, "job %s cannot remove an expired item", j.Spec.ID).
		SinceAbout(first.Expires).Hint("roundtable job items %s", j.Spec.ID) // a place may contain a secret
	if first.Member != "" {
		d.Detail(" on %s", first.Member)
	}
	if stuck > 1 {
		d.Detail(", and %d more", stuck-1)
	}
	d.Detail("%s", reasonSuffix(problem))
}

// checkItemLimits warns before the item list reaches its count or size limit, after which reports with new items are
// rejected.
func checkItemLimits(state *fsm.State, alerts *status.Alerts) {
	count := 0
	size := 0
	largest := fsm.Job{}
	for id, j := range state.Jobs {
		if len(j.Items) == 0 {
			continue
		}
		encoded, _ := json.Marshal(j.Items) //nolint:errchkjson // items always encode
		count += len(j.Items)
		size += len(encoded)
		if cmp.Or(cmp.Compare(len(j.Items), len(largest.Items)), cmp.Compare(largest.Spec.ID, id)) > 0 {
			largest = j
		}
	}
	if used := max(float64(count)/fsm.MaxItems, float64(size)/fsm.MaxItemsSize); used > nearlyFullRatio {
		alerts.Add(wire.AlertJobItemsFull, "the list of the jobs' items is nearly full").
			Detail(", at %.0f %%: job %s has %d of the %d items; keep them for a shorter time",
				100*used, largest.Spec.ID, len(largest.Items), count).
			Hint("roundtable job show %s", largest.Spec.ID)
	}
}
