package status

import "roundtable/api/wire"

// Overview returns the status of the whole cluster in s, with its alerts.
func (e *Evaluator) Overview(s *Snapshot) wire.Overview {
	s = s.withMarks()
	c := s.State.Cluster
	now := s.Now.UnixMilli()
	o := wire.Overview{
		Cluster: c.Name, ChainID: c.ChainID, Producers: append([]string{}, c.Producers...),
		Maintenance: c.Maintenance, Until: wire.FormatMillis(c.MaintenanceUntil),
		Member: s.Self, At: wire.FormatMillis(now), Index: s.State.Index, Leader: s.Leader, Term: s.Term,
		Alerts: e.evaluate(s), Lease: s.Lease(), Round: s.Round(), Members: s.Members(), Signing: s.signing(),
		Alarms: []string{}, Operations: []wire.Operation{}, Backups: []wire.BackupStanding{},
		FinalizerKeys: map[string][]string{}, Finality: new(s.Finality()), Jobs: s.jobSummary(),
	}
	o.Production = s.Production()
	o.Standing = s.Standing()
	o.Record = s.record()
	o.Hold = s.hold()
	o.NoProducer, o.Serving = s.NoProducer(), s.Serving()
	o.Handoffs, o.HostLosses = plannedHandoffs(s.State), s.HostLosses()
	for _, a := range o.Alerts {
		o.Alarms = append(o.Alarms, a.Text+Prefixed("; hint: ", a.Hint))
	}
	for _, op := range s.State.RunningOperations() {
		view := LiveOperation(s.State, op, s.Peers, s.Now)
		if view.Reason == "" && s.OperationReason != nil {
			view.Reason = s.OperationReason(op.ID)
		}
		o.Operations = append(o.Operations, view)
	}
	for _, b := range BackupSummaries(s.State, now) {
		o.Backups = append(o.Backups, b.BackupStanding)
	}
	for id, m := range s.State.Members {
		if len(m.Finalizers) > 0 {
			o.FinalizerKeys[id] = m.Finalizers
		}
	}
	return o
}
