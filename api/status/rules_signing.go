package status

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func (s *Snapshot) checkDoubleSigning(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		doubled := s.Peers[id].Report.Doubled
		if id == s.Self {
			doubled = max(doubled, s.Doubled)
		}
		if doubled > 0 {
			alerts.Add(wire.AlertDoubleSigned, "DOUBLED").Member(id).
				Detail(": member %s saw %d blocks of ours that this cluster did not sign, or signed differently", id, doubled)
		}
	}
}

func (s *Snapshot) checkGates(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if reason := s.Peers[id].Report.Sealed; reason != "" {
			if s.Peers[id].Report.Doubled > 0 {
				reason = "another node has signed with our key, so stop that node first; " + reason
			}
			alerts.Add(wire.AlertGateSealed, "the gate of member %s is closed until it is restarted", id).
				Detail(": %s", reason).Command("; once that is fixed, run on its host: ", "roundtable reload").Member(id)
		}
	}
}

// checkSigningKeys reports members that cannot sign for an upcoming schedule, and key file changes that were not
// applied. A member that cannot sign for the active schedule is unfit, which has its own alert.
func (s *Snapshot) checkSigningKeys(alerts *Alerts) {
	signers := s.signers()
	keys := s.reportedKeys()
	covered := slices.ContainsFunc(signers, func(id string) bool { return s.maySignNextSchedule(id, keys) })
	for _, id := range signers {
		r := s.signingReport(id)
		var causes []string
		for _, k := range keys {
			switch state, known := s.keyState(id, k.ID); {
			case !known:
			case state == health.KeyRetained:
				alerts.Add(wire.AlertSigningKeyRetained, "%s was removed from the key file of member %s", k.Public, id).
					Detail(", which keeps it in memory %s", retentionText(k)).Member(id).Subject(k.Public)
			case k.Wanted&r.Unmet == 0:
			case state == health.KeyLoaded:
				causes = append(causes, "its nodeos needs a restart to use "+k.Public)
			case state == health.KeyMissing:
				causes = append(causes, "its signer does not have "+k.Public)
			}
		}
		if r.Unmet != 0 && r.Unmet&health.StageActive == 0 {
			d := alerts.Add(wire.AlertSigningKeyMissing, "member %s cannot sign with the key that the chain will want (%s)",
				id, strings.Join(r.Unmet.Names(), ", ")).
				Detail(": %s", cmp.Or(strings.Join(causes, "; "), "it has too few of the required keys")).Member(id)
			if !covered {
				d.Severity(wire.Critical)
			}
		}
		if r.Problem != "" {
			alerts.Add(wire.AlertKeyFileProblem, "member %s keeps the keys that it has in memory", id).
				Detail(": %s", r.Problem).Member(id)
		}
	}
}

// maySignNextSchedule reports whether a live member may have the keys of the pending and proposed schedules. keys are
// the reportedKeys. A member whose node is down cannot ask the chain, so it is judged by the keys that the others have
// found there. A member that reports no keys may have them.
func (s *Snapshot) maySignNextSchedule(id string, keys []health.SigningKey) bool {
	const imminent = health.StagePending | health.StageProposed
	r := s.signingReport(id)
	if !s.Peers[id].Alive || r.Unmet&imminent != 0 {
		return false
	}
	lacks := func(k health.SigningKey) bool {
		state, known := s.keyState(id, k.ID)
		return k.Wanted&imminent != 0 && known && state == health.KeyMissing
	}
	return r.Known || !slices.ContainsFunc(keys, lacks)
}

func retentionText(k health.SigningKey) string {
	if k.Wanted == 0 {
		return "until the chain shows that it is no longer needed"
	}
	return "as long as the chain requires it (" + strings.Join(k.Wanted.Names(), ", ") + ")"
}
