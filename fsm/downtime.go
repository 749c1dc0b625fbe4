package fsm

import "slices"

// OnlyNode returns the member whose node produces or serves, if there is exactly one such member; otherwise "".
func (s *State) OnlyNode() string {
	ids := slices.DeleteFunc(s.MemberIDs(), func(id string) bool { return !s.Members[id].TakesTransactions() })
	if len(ids) != 1 {
		return ""
	}
	return ids[0]
}

// MayInterrupt reports whether an operation may take the cluster's only node out of service. The operator's consent to
// downtime lapses when a second node joins.
func (s *State) MayInterrupt(o Operation) bool {
	return acceptsDowntime(o.Roll, o.Task) && s.OnlyNode() != ""
}

func acceptsDowntime(r *Roll, t *Task) bool {
	return (r != nil && r.Downtime) || (t != nil && t.Downtime)
}

func (c PutPlan) minVersion() uint32 {
	t := c.Plan.Task
	return max(versionIf(8, t.Downtime), versionIf(9, t.hasHistoryOptions()), versionIf(10, t.Given || c.Plan.NoRetry),
		versionIf(11, c.Plan.verifiesOneKind()))
}

func (c FirePlan) minVersion() uint32 {
	if c.Start == nil || c.Start.Task == nil {
		return 1
	}
	return max(versionIf(8, c.Start.Task.Downtime), versionIf(9, c.Start.Task.hasHistoryOptions()), versionIf(10, c.Start.Task.Given))
}
