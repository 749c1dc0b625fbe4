package wire

// Alert is a current problem.
type Alert struct {
	Code     string `json:"code"` // stable, such as no_holder
	Severity string `json:"severity"`
	Member   string `json:"member,omitempty"`  // the affected member
	Subject  string `json:"subject,omitempty"` // the affected backup, plan or producer
	Since    string `json:"since"`
	Text     string `json:"text"`
	Hint     string `json:"hint,omitempty"`    // a command to run
	Link     string `json:"link"`              // a section of the manual, relative to docs/
	Summary  string `json:"summary,omitempty"` // the start of Text, without the details
	Cause    string `json:"cause,omitempty"`   // the code of another current alert, which explains this one
	Command  string `json:"command,omitempty"` // the command that Text advises; read Text before running it
}

// Values of Alert.Severity.
const (
	Critical = "critical" // production is at risk, or a slot was signed twice
	Warning  = "warning"  // the cluster is less able to survive the next failure
	Info     = "info"     // no action is needed yet
)

// Values of Alert.Code, described in docs/reference/status.md. Programs depend on them, so they never change. An alarm
// from the history uses its event kind as the code, such as alarm.dirty.
const (
	AlertDoubleSigned        = "double_signed"
	AlertGateSealed          = "gate_sealed"
	AlertNoHolder            = "no_holder"
	AlertHolderSilent        = "holder_silent"
	AlertHolderUnfit         = "holder_unfit"
	AlertHolderPaused        = "holder_paused"
	AlertProductionWithheld  = "production_withheld"
	AlertNoLeader            = "no_leader"
	AlertHeld                = "held"
	AlertRecordMissing       = "record_missing"
	AlertProducedOutside     = "produced_outside"
	AlertLeaderFlapping      = "leader_flapping"
	AlertMembersFarApart     = "members_far_apart"
	AlertFinalityStands      = "finality_stands"
	AlertFinalizerSilent     = "finalizer_silent"
	AlertFinalizerSetup      = "finalizer_setup"
	AlertFinalizerKeyExposed = "finalizer_key_exposed"
	AlertFinalizerUnchecked  = "finalizer_unchecked"
	AlertFinalizerWentBack   = "finalizer_went_back"
	AlertMemberDown          = "member_down"
	AlertMemberDeaf          = "member_deaf"
	AlertMemberUnfit         = "member_unfit"
	AlertNoStandby           = "no_standby"
	AlertNoQuorumMargin      = "no_quorum_margin"
	AlertNoMajority          = "no_majority"
	AlertOneMember           = "one_member"
	AlertTwoMembers          = "two_members"
	AlertMembersWithoutVote  = "members_without_vote"
	AlertVoteTaken           = "vote_taken"
	AlertMemberUnconfirmed   = "member_unconfirmed"
	AlertRemovedMemberRuns   = "removed_member_runs"
	AlertNotRegistered       = "not_registered"
	AlertNotScheduled        = "not_scheduled"
	AlertSlotsMissed         = "slots_missed"
	AlertSlotsNotCounted     = "slots_not_counted"
	AlertSigningKeyMissing   = "signing_key_missing"
	AlertSigningKeyRetained  = "signing_key_retained"
	AlertKeyFileProblem      = "key_file_problem"
	AlertWeakFence           = "weak_fence" // never raised
	AlertCertificateEnds     = "certificate_ends"
	AlertConfigurationFailed = "configuration_failed"
	AlertConfigurationWaits  = "configuration_waits"
	AlertMaintenance         = "maintenance"
	AlertBackupDamaged       = "backup_damaged"
	AlertBackupFailed        = "backup_failed"
	AlertCatalogueFull       = "catalogue_full"
	AlertPlanFailed          = "plan_failed"
	AlertPlanLate            = "plan_late"
	AlertNodeWithoutBlocks   = "node_without_blocks"
	AlertChainStands         = "chain_stands"
	AlertDiskFull            = "disk_full"
	AlertStateFull           = "state_full"
	AlertSnapshotNeeded      = "snapshot_needed"
	AlertDataSetAside        = "data_set_aside"
	AlertVersionsDiffer      = "versions_differ"
	AlertUpgradeUnfinalized  = "upgrade_unfinalized"
	AlertHeartbeatFailed     = "heartbeat_failed"
	AlertChainLost           = "chain_lost"
	AlertHistoriesDiffer     = "histories_differ"
	AlertLogStuck            = "log_stuck"
	AlertRulesDiffer         = "rules_differ"
	AlertProducersDiffer     = "producers_differ"
)
