package api

import "roundtable/internal/metrics"

// Metric names, types and labels must never change, because our dashboards and alert rules, and those of operators,
// depend on them. Help text should say what to do. docs/reference/metrics.md is generated from these declarations.

var (
	coreMetrics    metrics.Set // written by collector
	requestMetrics metrics.Set // written by requestCounters
)

var (
	metricBuild = coreMetrics.Gauge("build_info",
		"Roundtable version; always 1. If the versions of the members differ for long, an upgrade is unfinished.",
		"version")
	metricMember       = coreMetrics.Gauge("member_info", "Member and cluster identity; always 1.", "id", "cluster")
	metricAlerts       = coreMetrics.Gauge("alerts", "Current alerts; see roundtable status.", "code", "severity")
	metricMemberAlerts = coreMetrics.Gauge("member_alerts",
		"Current alerts that are about one member.", "code", "severity", "id")
	metricAlertRule = coreMetrics.Gauge("alert_rule",
		"1 for each current alert that has a Prometheus rule of its own, so that it is not forwarded as well.",
		"code", "alertname")

	metricEpoch = coreMetrics.Gauge("lease_epoch",
		"Lease epoch; each grant or handoff adds one. A member that reports a lower epoch than the others is cut "+
			"off, or its disk has stalled.")
	metricHeld = coreMetrics.Gauge("lease_held",
		"1 if a member may sign the current slot, or if the extension of its lease is only slightly late. If 0 on "+
			"all members, nobody may sign: run roundtable status.")
	metricHolder    = coreMetrics.Gauge("lease_holder", "1 for the holder, unless it has released the lease.", "id")
	metricSlotsLeft = coreMetrics.Gauge("lease_slots_left",
		"Leased slots after the current one; 1 or 2 is normal in our window. If negative, check the leader and holder.")
	metricReserve = coreMetrics.Gauge("lease_reserve_seconds",
		"How early the holder extends its lease, or the length of a fixed lease; absent if unknown. Each 0.5 s "+
			"adds a slot to the cost of a failover. To see its reason, run roundtable lease.")
	metricFixed = coreMetrics.Gauge("lease_fixed",
		"1 if the lease always reaches lease.slots ahead: fixed_lease is on.")
	metricExtensions = coreMetrics.Counter("lease_extensions_total",
		"Lease extensions that this member committed; one or two per second while it is the holder.")
	metricExtendFailures = coreMetrics.Counter("lease_extension_failures_total",
		"This member's lease extensions that were not committed within a slot. If this rises steadily, check "+
			"raft_apply_seconds, the leader's disk and the network.")
	metricExtend = coreMetrics.Histogram("lease_extend_seconds",
		"Time from proposing a lease extension until it is known to be committed. If it nears 0.5 s, "+
			"check the leader's disk and the network.")
	metricLeaseRefused = coreMetrics.Counter("lease_refused_total",
		"This member's proposals refused by a lease rule. "+
			"A few are normal when the holder changes; report a steady rate as a bug.", "rule")
	metricChanges = coreMetrics.Counter("lease_changes_total",
		"Lease changes by kind: grant, transfer or release. A grant that replaces a lost holder is also counted "+
			"under the kind failover.", "kind")
	metricAlarms = coreMetrics.Counter("alarms_total", "Alarms recorded; see roundtable history.")

	metricGateOpen   = coreMetrics.Gauge("gate_open", "1 if the gate may sign (holder only).")
	metricGateSealed = coreMetrics.Gauge("gate_sealed",
		"1 if a block signed outside the cluster, or a clock jump, has closed the gate until the manager "+
			"restarts. Check roundtable status before you restart it.")
	metricSignatures = coreMetrics.Counter("gate_signatures_total", "Signatures issued.")
	metricRefused    = coreMetrics.Counter("gate_refused_total",
		"Signing requests refused. "+
			"no_lease and closed are normal when the holder changes; for signer_error, check the signer; for others, see docs/reference/errors.md.", "reason")
	metricSignSeconds = coreMetrics.Histogram("gate_sign_seconds",
		"Time to sign a block, without waits for the lease. Above 0.1 s, check the signer. The holder gives up "+
			"the lease if a signature takes longer than signer.timeout or 0.4 s.")
	metricWaitSeconds = coreMetrics.Histogram("gate_wait_seconds",
		"Time that signing requests waited for an extension of the lease. "+
			"Short waits are normal with full blocks; above 0.5 s slots are at risk: check lease_extend_seconds.")
	metricMismatches = coreMetrics.Counter("gate_mismatches_total", "Blocks in the node's log that differ from what this gate signed.")

	metricDue = coreMetrics.Counter("slots_due_total",
		"Slots that your producers were due to sign, in windows that have ended.")
	metricSigned  = coreMetrics.Counter("slots_signed_total", "Your slots with a block on the chain.")
	metricMissed  = coreMetrics.Counter("slots_missed_total", "Your slots without a block on the chain; see roundtable history.")
	metricDoubled = coreMetrics.Counter("slots_doubled_total",
		"Your producers' blocks that this cluster did not sign, or signed differently. Above 0, a node outside "+
			"the cluster is signing with your key: stop that node immediately.")

	metricLeader      = coreMetrics.Gauge("raft_leader", "1 on the leader.")
	metricKnowsLeader = coreMetrics.Gauge("raft_leader_known",
		"1 if a leader is known. If 0 everywhere, quorum is lost and changes fail.")
	metricTerm        = coreMetrics.Gauge("raft_term", "Raft term; each election adds one.")
	metricVoters      = coreMetrics.Gauge("raft_voters", "Voting members.")
	metricVotersAlive = coreMetrics.Gauge("raft_voters_alive", "Voters alive in gossip; a majority is required.")
	metricCommit      = coreMetrics.Gauge("raft_commit_index", "Last known committed log index.")
	metricApplied     = coreMetrics.Gauge("raft_applied_index",
		"Last applied log index. If far behind the commit index, the disk or CPU is too slow.")
	metricContact = coreMetrics.Gauge("raft_last_contact_seconds", "Time since leader contact; 0 on the leader.")
	metricStall   = coreMetrics.Gauge("raft_disk_stall",
		"1 if the home directory's disk is unresponsive. The member then automatically stops being the holder or leader.")
	metricElections = coreMetrics.Counter("raft_elections_total",
		"Elections that this member won. An election after the holder changes is normal.")
	metricCanary     = coreMetrics.Counter("raft_canary_errors_total", "Failed test writes: the disk is full or broken.")
	metricProposals  = coreMetrics.Counter("raft_proposals_total", "Commands proposed by this member.")
	metricForwarded  = coreMetrics.Counter("raft_forwarded_total", "Commands forwarded to the leader.")
	metricHandshakes = coreMetrics.Counter("raft_handshakes_refused_total",
		"TLS handshakes refused on the raft port, because the peer is not a member or its certificate has "+
			"expired.", "reason")
	metricRaftRefused = coreMetrics.Counter("raft_refused_total", "This member's commands refused by cluster rules.")
	metricApply       = coreMetrics.Histogram("raft_apply_seconds",
		"Time that the leader takes from appending an entry to applying it: two disk writes and a network round "+
			"trip. Above 0.1 s, check the disks.")

	metricOperations = coreMetrics.Counter("operations_total", "Finished operations; see roundtable operations.", "kind", "outcome")
	metricOpSeconds  = coreMetrics.Summary("operation_seconds", "Duration of finished operations.", "kind")
	metricRunning    = coreMetrics.Gauge("operations_running", "Running or waiting operations.", "kind")
	metricOpPercent  = coreMetrics.Gauge("operation_percent", "Progress of the oldest running operation, 0 to 100; 0 if none.", "kind")
	metricOpAge      = coreMetrics.Gauge("operation_age_seconds",
		"Age of the oldest running operation, excluding waits for its turn, a block or a feature. "+
			"Above an hour, check roundtable operations.", "kind")

	metricUp     = coreMetrics.Gauge("member_up", "1 if alive in gossip.", "id")
	metricFit    = coreMetrics.Gauge("member_fit", "1 if fit to hold the lease; otherwise see roundtable status.", "id")
	metricOffset = coreMetrics.Gauge("clock_offset_seconds",
		"Offset of a member's clock from the members' median, as that member reports it. Beyond 0.5 s, the member "+
			"cannot be holder or leader: fix its time synchronization.", "id")
	metricMaintenance = coreMetrics.Gauge("maintenance",
		"1 during cluster maintenance: no failover, even if the holder dies.")
	metricMemberMaintenance = coreMetrics.Gauge("member_maintenance",
		"1 if a member is in maintenance, so that it never becomes the holder automatically.", "id")

	metricNodeInfo = coreMetrics.Gauge("member_node_info",
		"Version reported by nodeos; always 1. If the versions differ for long, an upgrade is unfinished.", "id", "version")
	metricConfigWaits = coreMetrics.Gauge("member_config_waits",
		"1 if a new config.ini awaits a node restart; run roundtable rollout.", "id")

	metricNodeUp    = coreMetrics.Gauge("node_up", "1 if the node is running and responding.")
	metricNodeState = coreMetrics.Gauge("node_state",
		"1 for the node's current state. The state failed means that the node keeps crashing or cannot start; "+
			"see the manager's log.", "state")
	metricNodeHead = coreMetrics.Gauge("node_head", "Head block number.")
	metricNodeLIB  = coreMetrics.Gauge("node_lib", "Last irreversible block number.")
	metricNodeLag  = coreMetrics.Gauge("node_lag",
		"Slots by which the node's head is behind the best head of a live member. Above 2, the node is unfit: "+
			"check its peers and disk.")
	metricNodePeers    = coreMetrics.Gauge("node_peers", "Connected p2p peers.")
	metricNodePaused   = coreMetrics.Gauge("node_paused", "1 if production is paused, as on every standby.")
	metricNodeStarts   = coreMetrics.Counter("node_starts_total", "Node starts.")
	metricNodeRestarts = coreMetrics.Counter("node_restarts_total", "Restarts after an unexpected exit; see the manager's log.")
	metricStandstill   = coreMetrics.Gauge("node_standstill",
		"1 while the node is out of service as planned, for a chain snapshot, a backup, a restart or an upgrade.")
	metricSnapshotAge = coreMetrics.Gauge("node_snapshot_age_seconds",
		"Age of the newest local chain snapshot or, without one, how long the node has run.")
	metricNodeDisk = coreMetrics.Gauge("node_disk_bytes",
		"For each data directory, the size of its disk (size) and the space left before nodeos stops (left).",
		"dir", "metric")
	metricLogLines = coreMetrics.Counter("node_log_lines_total",
		"Node log lines by level; lines without a level have the level none.", "level")
	metricLogUnknown = coreMetrics.Counter("node_log_unknown_total",
		"Node log lines that the manager did not recognize. If there are many after a nodeos upgrade, the log "+
			"format has changed, and data that comes from the log may be missing.")
	metricLogDropped = coreMetrics.Counter("node_log_dropped_total", "Node log lines dropped because the manager's log was too slow.")

	// These keep their node-manager names.
	metricHeadNumber = coreMetrics.UnprefixedGauge("head_block_number", "Head block number.")
	metricHeadDrift  = coreMetrics.UnprefixedGauge("head_block_time_drift", "Age of the head block in seconds.")
	metricReady      = coreMetrics.UnprefixedGauge("ready",
		"1 if /health/ready passes: member joined, leader known, node running.")
	metricLegacyPeers = coreMetrics.UnprefixedGauge("nodeos_connected_peers_total",
		"Connected p2p peers. This is a gauge despite its name, which is kept for compatibility.")
	metricDBSize = coreMetrics.UnprefixedGauge("nodeos_db_size_info_bytes",
		"Bytes of nodeos' state database: size, used, free and reclaimable. nodeos stops when no space is free, "+
			"so raise chain-state-db-size-mb before then.", "metric")
	metricProducing = coreMetrics.UnprefixedGauge("nodeos_is_block_producer", "1 if the node is running and not paused.")

	metricLegacyBackups = coreMetrics.UnprefixedGauge("successful_backups",
		"Cluster backups completed since this manager started.")

	metricRequests   = requestMetrics.Counter("api_requests_total", "Requests served.", "route", "code")
	metricAPISeconds = requestMetrics.Histogram("api_request_seconds",
		"Request latency, including waits for operations, excluding event streams.", "route")
	metricAPIRefused = coreMetrics.Counter("api_refused_total",
		"Requests refused before processing. The reasons no_token and bad_token mean wrong credentials or an "+
			"intruder; rate means that a client exceeded the rate limit.", "reason")
	metricStreams  = requestMetrics.Gauge("api_event_streams", "Open event streams.")
	metricNotified = coreMetrics.Counter("notifications_total",
		"Notifications by outcome: sent, failed (counts attempts) or dropped (counts events that were never "+
			"delivered). If failed rises, run roundtable notify test. See docs/monitoring.md.", "outcome")

	metricCertificate = coreMetrics.Gauge("certificate_expiry_seconds",
		"Time until the certificate expires. A member renews its certificate when a third of the lifetime is "+
			"left, so under two weeks means that it cannot reach a member with the CA key.", "certificate")
)
