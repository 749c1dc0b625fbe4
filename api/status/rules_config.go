package status

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/textutil"
)

// A certificate is normally renewed long before these limits.
const (
	certificateWarningTime  = 20 * day
	certificateCriticalTime = 2 * day
)

func (s *Snapshot) checkCertificate(alerts *Alerts) {
	ends := s.CertificateEnds
	problem := s.CertificateProblem
	add := func(state string) *Draft {
		return alerts.Add(wire.AlertCertificateEnds, "the certificate of member %s%s", s.Self, state).Member(s.Self).Shared()
	}
	switch left := ends.Sub(s.Now); {
	case ends.IsZero():
	case left <= 0:
		add(" expired at " + timeText(ends.UnixMilli())).
			Detail(", so the other members reject it; renewal needs the CA key as tls/ca.key on its host").
			Since(ends.UnixMilli()).Severity(wire.Critical)
	case left < certificateWarningTime:
		d := add(" expires in "+textutil.FormatDuration(left)).
			Detail(": %s", cmp.Or(problem, "it has not been renewed yet; see the member's log"))
		if left < certificateCriticalTime {
			d.Severity(wire.Critical)
		}
	case problem != "":
		add("").Detail(": %s", problem)
	}
}

// checkRollout reports a configuration change that did not reach the nodes. A failed configuration that is still on a
// member's disk is left to checkNodeConfigs.
func (s *Snapshot) checkRollout(alerts *Alerts, rollout operations.RolloutStatus) {
	if o, ok := s.State.Operation(rollout.Discarded); ok {
		d := alerts.Add(wire.AlertConfigurationFailed, "the new overlay failed and was rolled back by rollout %d", o.ID).
			Detail(": %s", o.Summary()).Subject("overlay").Since(o.Ended).Hint("roundtable operations %d", o.ID)
		if s.age(o.Ended) > day { // the nodes are healthy, and the change may have been abandoned
			d.Severity(wire.Info)
		}
	}
	o, ok := s.State.Operation(rollout.Operation)
	if ok && rollout.State == operations.RolloutFailed &&
		!slices.ContainsFunc(s.State.MemberIDs(), s.hasFailedConfigOnDisk) {
		alerts.Add(wire.AlertConfigurationFailed, "a node is still waiting for a rollout of its configuration").
			Detail(": rollout %d %s", o.ID, o.Outcome).optionalDetail(": ", o.Summary()).
			Subject("rollout").Since(o.Ended).Hint(hintRollout)
	}
}

// hasFailedConfigOnDisk reports whether the configuration on a member's disk has already failed on that member.
func (s *Snapshot) hasFailedConfigOnDisk(id string) bool {
	h := s.State.Homes[id]
	return h.RefusedConfig != "" && h.Reported.OfferedConfig == h.RefusedConfig
}

// checkNodeConfigs reports configurations on disk that will not be rolled out right away.
func (s *Snapshot) checkNodeConfigs(alerts *Alerts, rollout operations.RolloutStatus) {
	for _, id := range s.State.MemberIDs() {
		runs := s.State.Homes[id].Reported
		if runs.OfferedConfig == "" {
			continue
		}
		var postponed time.Time
		if runs.Auto {
			postponed = operations.RolloutAfter(s.State, id)
		}
		switch {
		case s.hasFailedConfigOnDisk(id):
			d := alerts.Add(wire.AlertConfigurationFailed, "the new configuration of member %s failed and was rolled back", id)
			separator := ": "
			if o, ok := s.State.Operation(rollout.Operation); ok && failed(o) && o.Summary() != "" {
				d.Detail(": %s", o.Summary())
				separator = "; "
			}
			d.Detail("%scorrect that member's node.config_template or the overlay", separator).
				Command(", or if the cause was elsewhere, try it again: ", "roundtable rollout").Member(id)
		case !runs.Auto || s.Now.Before(postponed):
			d := alerts.Add(wire.AlertConfigurationWaits, "member %s waits for a rollout of its configuration", id).Member(id)
			if runs.Auto {
				d.Detail(" until %s, because it changes so often", timeText(postponed.UnixMilli()))
			}
		case rollout.State == operations.RolloutBlocked:
			d := alerts.Add(wire.AlertConfigurationWaits, "member %s waits for a rollout of its configuration", id).
				Detail(": %s", rollout.Reason).Member(id)
			if slices.ContainsFunc(s.State.MemberIDs(), s.hasFailedConfigOnDisk) { // a rollout would repeat the failure
				d.Hint("roundtable history --kind operation")
			}
		}
	}
}

// StoppedForMaintenance reports whether the end of a member's maintenance would start its node.
func (s *Snapshot) StoppedForMaintenance(id string) bool {
	p := s.Peers[id]
	return s.State.Members[id].Maintenance && p.Alive && p.Report.Node == "stopped"
}

// checkMaintenance reports settings that an operator may forget to undo. Maintenance of the whole cluster disables
// failover, so it has no grace period.
func (s *Snapshot) checkMaintenance(alerts *Alerts) {
	const handoffOnly = ": only a planned handoff can make it the holder"
	if c := s.State.Cluster; c.Maintenance {
		alerts.Add(wire.AlertMaintenance, "maintenance is on").optionalDetail(" until ", timeText(c.MaintenanceUntil)).
			Detail(": automatic failover is OFF").
			SinceAbout(s.maintenanceSince("cluster.set", c.Name)).Severity(wire.Warning)
	}
	for _, id := range s.State.MemberIDs() {
		m := s.State.Members[id]
		if m.Maintenance {
			d := alerts.Add(wire.AlertMaintenance, "member %s is in maintenance", id).
				optionalDetail(" until ", timeText(m.Until)).Member(id).
				SinceAbout(s.maintenanceSince("member.set", id)).Planned(m.Until != 0)
			if s.StoppedForMaintenance(id) {
				d.Detail(": its node is stopped, and somebody may be working on its data").Hint("").
					Detail("; when that is done, run: roundtable node start %s", id)
			} else {
				d.Detail(handoffOnly).Hint("roundtable maintenance off --member %s", id)
			}
		}
		if m.Paused {
			alerts.Add(wire.AlertMaintenance, "member %s is paused", id).Detail(handoffOnly).
				Member(id).Subject("production").SinceAbout(s.pausedSince(id)).
				Detail("; to resume, POST /v1/safely_resume_production to the member that should produce").Hint("")
		}
	}
}

// maintenanceSince is enabledSince for maintenance, which an event of the given kind sets, and which can also expire.
func (s *Snapshot) maintenanceSince(kind, subject string) int64 {
	on := func(e fsm.Event) bool { return e.Details().Maintenance }
	return s.enabledSince(subject, on, kind, "maintenance.ended", "member.removed")
}

func (s *Snapshot) pausedSince(id string) int64 {
	on := func(e fsm.Event) bool { return e.Details().Paused }
	return s.enabledSince(id, on, "member.set", "member.removed")
}

// enabledSince returns when a setting was enabled, according to the history events with the given subject and kinds. It
// returns 0 unless the latest event shows the setting as on.
func (s *Snapshot) enabledSince(subject string, on func(fsm.Event) bool, kinds ...string) (at int64) {
	for _, e := range slices.Backward(s.State.History) {
		if !slices.Contains(kinds, e.Kind) || e.Subject != subject {
			continue
		}
		if !on(e) {
			break
		}
		at = e.At
	}
	return at
}
