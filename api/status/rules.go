package status

import (
	"time"

	"roundtable/cluster/control/operations"
)

// recent is how long a one-off event raises an alert. After that it is only in the history.
const recent = time.Hour

// checkBuiltin runs the built-in rules. Their order is that of alerts of equal severity: double signing, lost
// production, what would stop production at the next failure, and the rest.
func (s *Snapshot) checkBuiltin(alerts *Alerts, runs *nodeRuns) {
	s.checkDoubleSigning(alerts)
	s.checkAlarms(alerts, runs.update(s))
	s.checkGates(alerts)
	s.checkChain(alerts)
	s.checkProduction(alerts)
	s.checkLogs(alerts)
	s.checkFinality(alerts)
	s.checkFinalizerSetup(alerts)
	s.checkSigningKeys(alerts)
	s.checkHearing(alerts)
	s.checkMembers(alerts)
	s.checkVoters(alerts)
	s.checkReplacements(alerts)
	s.checkWatchdogs(alerts)
	s.checkDataSetAside(alerts)
	s.checkRegistration(alerts)
	s.checkSchedule(alerts)
	s.checkMissedSlots(alerts)
	s.checkCounting(alerts)
	s.checkFences(alerts)
	s.checkCertificate(alerts)
	s.checkCAKey(alerts)
	s.checkHeartbeats(alerts)
	rollout := operations.StatusOfRollout(s.State, s.Peers, s.Now)
	s.checkRollout(alerts, rollout)
	s.checkRemovedMembers(alerts)
	s.checkNodeConfigs(alerts, rollout)
	s.checkNodeVersions(alerts)
	s.checkMaintenance(alerts)
	s.checkUpgrade(alerts)
	s.checkHostLosses(alerts)
	s.addSharedAlerts(alerts)
}

const hintRollout = "roundtable rollout --wait"
