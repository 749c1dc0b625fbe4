package status

import (
	"time"

	"roundtable/cluster/operations"
)

// recentPeriod is how long a one-off event raises an alert. After that it appears only in the history.
const recentPeriod = time.Hour

// checkBuiltin runs the built-in rules. Their order determines how alerts of equal severity are ranked: double signing
// first, then lost production, risks to production at the next failure, and the rest.
func (s *Snapshot) checkBuiltin(alerts *Alerts, headTimes *lastHeadTimes) {
	rollout := operations.StatusOfRollout(s.State, s.Peers, s.Now)
	producing := !s.NoProducer()
	for _, rule := range []struct {
		applies bool
		check   func(*Alerts)
	}{
		{producing, s.checkDoubleSigning},
		{true, func(a *Alerts) { s.checkAlarms(a, headTimes.update(s)) }},
		{true, s.checkFloor},
		{producing, s.checkGates},
		{producing, s.checkChain},
		{true, s.checkHold},
		{producing, s.checkProduction},
		{!producing, s.checkService},
		{true, s.checkLogs},
		{producing, s.checkFinality},
		{producing, s.checkFinalizerSetup},
		{producing, s.checkVMRestores},
		{producing, s.checkSigningKeys},
		{true, s.checkGossipReception},
		{true, s.checkMembers},
		{true, s.checkNonvoters},
		{producing, s.checkSize},
		{true, s.checkMembersMatch},
		{true, s.checkSharedSettings},
		{true, s.checkWatchdogs},
		{true, s.checkDataSetAside},
		{true, s.checkNodeHistories},
		{producing, s.checkRegistration},
		{producing, s.checkSchedule},
		{producing, s.checkMissedSlots},
		{producing, s.checkUncountedSlots},
		{true, s.checkCertificate},
		{true, s.checkCAKey},
		{s.State.Hold == nil, s.checkRecord},
		{true, s.checkHeartbeats},
		{true, func(a *Alerts) { s.checkRollout(a, rollout) }},
		{true, s.checkRemovedMembers},
		{true, func(a *Alerts) { s.checkNodeConfigs(a, rollout) }},
		{true, s.checkNodeVersions},
		{producing, s.checkMaintenance},
		{true, s.checkUpgrade},
		{true, s.checkHostLosses},
		{true, s.namePeers},
		{true, s.addSharedAlerts},
	} {
		if rule.applies {
			rule.check(alerts)
		}
	}
}

const hintRollout = "roundtable rollout --wait"
