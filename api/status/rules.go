package status

import (
	"time"

	"roundtable/api/wire"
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
	s.checkHeartbeats(alerts)
	rollout := operations.StatusOfRollout(s.State, s.Peers, s.Now)
	s.checkRollout(alerts, rollout)
	s.checkRemovedMembers(alerts)
	s.checkNodeConfigs(alerts, rollout)
	s.checkNodeVersions(alerts)
	s.checkMaintenance(alerts)
	s.checkUpgrade(alerts)
	s.addSharedAlerts(alerts)
}

// Links and hints that several alert types share.
const (
	linkTroubleshooting = "reference/status.md#problems"
	linkDoubleSigning   = "troubleshooting.md#somebody-else-signs"
	linkUnfit           = "troubleshooting.md#a-standby-is-not-fit"
	linkQuorum          = "troubleshooting.md#lost-quorum"
	linkFinality        = "troubleshooting.md#finality-stands-still"
	linkMemberDown      = "troubleshooting.md#a-member-is-down"
	linkMissedSlots     = "troubleshooting.md#missed-slots"
	linkFinalizerKeys   = "operate.md#finalizer-keys"
	linkVotes           = "operate.md#votes-and-leadership"
	linkNodeConfig      = "operate.md#change-nodeos-configuration"
	linkProducerKey     = "security.md#producer-key"

	hintAlarms  = "roundtable history --kind alarm"
	hintHandoff = "roundtable handoff --when now --wait"
	hintMembers = "roundtable members"
	hintRaft    = "roundtable raft --all"
	hintRollout = "roundtable rollout --wait"
	hintRound   = "roundtable round"
)

// builtinTypes declares the codes of the built-in rules. A critical alert turns the page red and fails the cluster's
// check, so it is reserved for lost production and double signing. Conditions that occur briefly in every planned
// handoff or restart have a grace period.
var builtinTypes = []AlertType{
	{wire.AlertDoubleSigned, wire.Critical, 0, linkDoubleSigning, hintAlarms},
	{wire.AlertGateSealed, wire.Critical, 0, linkDoubleSigning, hintAlarms},
	{wire.AlertNoHolder, wire.Critical, 0, "troubleshooting.md#no-member-may-sign", hintMembers},
	{wire.AlertChainLost, wire.Critical, 0, "troubleshooting.md#the-cluster-has-lost-the-chain", hintMembers},
	{wire.AlertHolderSilent, wire.Warning, 0, "how-it-works.md#what-happens-when-something-fails", ""},
	{wire.AlertHolderUnfit, wire.Critical, 5 * time.Second, linkUnfit, hintHandoff},
	{wire.AlertHolderPaused, wire.Critical, 5 * time.Second, linkTroubleshooting, hintHandoff},
	{wire.AlertProductionWithheld, wire.Critical, 5 * time.Second, linkFinality, ""},
	{wire.AlertNoLeader, wire.Critical, 5 * time.Second, linkQuorum, hintRaft},
	{wire.AlertProducedOutside, wire.Info, 0, "troubleshooting.md#another-node-produces", "roundtable takeover"},
	{wire.AlertLeaderFlapping, wire.Warning, 0, "reference/alerts.md#alert-leaderflapping", hintRaft},
	{wire.AlertMembersFarApart, wire.Warning, 0, "troubleshooting.md#members-far-apart", ""},
	{wire.AlertFinalityStands, wire.Warning, 0, linkFinality, ""},
	{wire.AlertFinalizerSilent, wire.Warning, 0, linkFinalizerKeys, ""},
	{wire.AlertFinalizerSetup, wire.Warning, 0, linkFinalizerKeys, ""},
	{wire.AlertFinalizerKeyExposed, wire.Warning, 0, linkFinalizerKeys, ""},
	{wire.AlertFinalizerUnchecked, wire.Warning, 10 * time.Minute, linkFinalizerKeys, ""},
	{wire.AlertMemberDown, wire.Warning, 3 * time.Second, linkMemberDown, ""},
	{wire.AlertMemberDeaf, wire.Warning, 0, "troubleshooting.md#a-member-receives-no-gossip", ""},
	{wire.AlertMemberUnfit, wire.Warning, time.Minute, linkUnfit, hintMembers},
	{wire.AlertNoStandby, wire.Warning, time.Minute, linkUnfit, hintMembers},
	{wire.AlertLogStuck, wire.Warning, 0, "troubleshooting.md#a-raft-log-does-not-advance", hintRaft},
	{wire.AlertRulesDiffer, wire.Warning, 0, linkNodeConfig, ""},
	{wire.AlertProducersDiffer, wire.Warning, 0, "operate.md#change-the-producer-accounts", ""},
	{wire.AlertNoQuorumMargin, wire.Warning, 0, linkMemberDown, ""},
	{wire.AlertNoMajority, wire.Critical, 5 * time.Second, linkQuorum, hintRaft},
	{wire.AlertOneMember, wire.Warning, 0, "operate.md#add-a-member", "roundtable members add ID"},
	{wire.AlertTwoMembers, wire.Warning, 0, "operate.md#witness", "roundtable members add ID"},
	{wire.AlertMembersWithoutVote, wire.Warning, time.Minute, linkVotes, hintRaft},
	{wire.AlertVoteTaken, wire.Info, 0, linkVotes, ""},
	{wire.AlertMemberUnconfirmed, wire.Info, 0, "operate.md#add-a-member", ""},
	{wire.AlertRemovedMemberRuns, wire.Warning, time.Minute, "operate.md#remove-a-member", ""},
	{wire.AlertNotRegistered, wire.Warning, 0, linkMissedSlots, ""},
	{wire.AlertNotScheduled, wire.Warning, 0, linkMissedSlots, hintRound},
	{wire.AlertSlotsMissed, wire.Warning, 0, linkMissedSlots, hintRound},
	{wire.AlertSlotsNotCounted, wire.Warning, 0, "reference/alerts.md#alert-slotsnotcounted", hintRound},
	{wire.AlertSigningKeyMissing, wire.Warning, 0, linkProducerKey, ""},
	{wire.AlertSigningKeyRetained, wire.Warning, 0, linkProducerKey, ""},
	{wire.AlertKeyFileProblem, wire.Warning, 0, linkProducerKey, ""},
	{wire.AlertWeakFence, wire.Warning, 0, "troubleshooting.md#replace-a-member", ""},
	{wire.AlertCertificateEnds, wire.Warning, 0, "security.md#certificates", ""},
	{wire.AlertConfigurationFailed, wire.Warning, 0, linkNodeConfig, "roundtable history --kind operation"},
	{wire.AlertConfigurationWaits, wire.Warning, time.Hour, linkNodeConfig, "roundtable rollout"},
	{wire.AlertVersionsDiffer, wire.Warning, 0, "operate.md#cancel-an-operation", ""},
	{wire.AlertMaintenance, wire.Warning, 2 * time.Hour, "operate.md#maintenance", "roundtable maintenance off"},
	{wire.AlertNodeWithoutBlocks, wire.Warning, time.Minute, "reference/alerts.md#alert-nodebehind", ""},
	{wire.AlertChainStands, wire.Warning, 0, linkFinality, hintMembers},
	{wire.AlertDiskFull, wire.Critical, 10 * time.Minute, "reference/alerts.md#alert-diskfull", ""},
	{wire.AlertStateFull, wire.Critical, 10 * time.Minute, "reference/alerts.md#alert-statedatabasefull", ""},
	{wire.AlertDataSetAside, wire.Warning, 0, "backups.md#data-that-is-set-aside", ""},
	{wire.AlertUpgradeUnfinalized, wire.Info, 0, "operate.md#finalize-the-upgrade", ""},
	{wire.AlertHeartbeatFailed, wire.Warning, time.Minute, "monitoring.md#heartbeat", "roundtable notify test"},

	// An alarm in the history has its event kind as its code.
	{"alarm.doubled", wire.Critical, 0, linkDoubleSigning, hintAlarms},
	{"alarm.superseded", wire.Critical, 0, linkQuorum, hintRaft},
	{"alarm.backup", wire.Warning, 0, "backups.md#errors", ""},
	{"alarm.blocks", wire.Warning, 0, "troubleshooting.md#all-hosts-were-down", ""},
	{"alarm.bootstrap", wire.Warning, 0, "troubleshooting.md#start-a-node-from-a-chain-snapshot", ""},
	{"alarm.config", wire.Warning, 0, "operate.md#change-configtoml", ""},
	{"alarm.dirty", wire.Warning, 0, "troubleshooting.md#nodeos-is-down", ""},
	{"alarm.join", wire.Warning, 0, "security.md#tokens", "roundtable token list"},
	{"alarm.votes", wire.Warning, 0, "troubleshooting.md#lost-record-of-votes", ""},
}
