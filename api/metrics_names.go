package api

// Dashboards and alert rules, ours and operators', depend on the names, types and labels of the metrics, so those never
// change. A help text should say what to do. docs/reference/metrics.md is generated from these declarations.

var (
	coreMetrics    metricSet // written by collector
	requestMetrics metricSet // written by requestCounters
)

var (
	metricBuild  = coreMetrics.gauge("build_info", "Roundtable version; always 1. A lasting mix means an unfinished upgrade.", "version")
	metricMember = coreMetrics.gauge("member_info", "Member and cluster identity; always 1.", "id", "cluster")
	metricAlerts = coreMetrics.gauge("alerts", "Current alerts; see roundtable status.", "code", "severity")

	metricEpoch = coreMetrics.gauge("lease_epoch",
		"Lease epoch; each grant or handoff adds one. A lagging member is cut off or its disk has stalled.")
	metricHeld = coreMetrics.gauge("lease_held",
		"1 if any member may sign the current slot, or its extension is only just late. "+
			"If 0 everywhere, production has stopped: run roundtable status.")
	metricHolder    = coreMetrics.gauge("lease_holder", "1 for the holder of an open lease.", "id")
	metricSlotsLeft = coreMetrics.gauge("lease_slots_left",
		"Leased slots after the current one; 0 or 1 is normal. If negative, check the leader and holder.")
	metricReserve = coreMetrics.gauge("lease_reserve_seconds",
		"How early the holder extends, or the length of a fixed lease; absent if unknown. "+
			"Each 0.5 s adds a slot to the cost of a failover: roundtable lease has the cause.")
	metricFixed = coreMetrics.gauge("lease_fixed",
		"1 if the lease always reaches lease.slots ahead: fixed_lease is on, or a member runs an older version.")
	metricExtensions = coreMetrics.counter("lease_extensions_total",
		"Lease extensions this member committed; one or two per second while holder.")
	metricUnextended = coreMetrics.counter("lease_extension_failures_total",
		"This member's extensions not committed within a slot. "+
			"If rising steadily, check raft_apply_seconds, the leader's disk and the network.")
	metricExtend = coreMetrics.histogram("lease_extend_seconds",
		"Time from proposing an extension to applying it. "+
			"The reserve grows with it. Near 0.5 s, check the leader's disk and the network.")
	metricLeaseRefuse = coreMetrics.counter("lease_refused_total",
		"This member's proposals refused by a lease rule. "+
			"A few are normal when the holder changes; report a steady rate as a bug.", "rule")
	metricChanges = coreMetrics.counter("lease_changes_total",
		"Lease changes: grant, transfer, release. A grant that replaces a lost holder also counts as failover.", "kind")
	metricAlarms = coreMetrics.counter("alarms_total", "Alarms recorded; see roundtable history.")

	metricGateOpen   = coreMetrics.gauge("gate_open", "1 if the gate may sign (holder only).")
	metricGateSealed = coreMetrics.gauge("gate_sealed",
		"1 if a foreign block or clock jump closed the gate until the manager restarts. "+
			"Check roundtable status before restarting.")
	metricSignatures = coreMetrics.counter("gate_signatures_total", "Signatures issued.")
	metricRefused    = coreMetrics.counter("gate_refused_total",
		"Signing requests refused. "+
			"no_lease and closed are normal when the holder changes; for signer_error, check the signer; for others, see docs/reference/errors.md.", "reason")
	metricSignSeconds = coreMetrics.histogram("gate_sign_seconds",
		"Signing latency, without waits for the lease. At 0.4 s the holder gives up the lease; above 0.1 s, check the signer.")
	metricWaitSeconds = coreMetrics.histogram("gate_wait_seconds",
		"Time that signing requests waited for an extension of the lease. "+
			"Short waits are normal with full blocks; above 0.5 s slots are at risk: check lease_extend_seconds.")
	metricMismatches = coreMetrics.counter("gate_mismatches_total", "Blocks in the node's log that differ from what this gate signed.")

	metricDue     = coreMetrics.counter("slots_due_total", "Your slots in finished windows.")
	metricSigned  = coreMetrics.counter("slots_signed_total", "Your slots with a block on the chain.")
	metricMissed  = coreMetrics.counter("slots_missed_total", "Your slots without a block on the chain; see roundtable history.")
	metricDoubled = coreMetrics.counter("slots_doubled_total",
		"Your producers' blocks that this cluster did not sign, or signed differently. "+
			"Above 0, another signer has the key: stop it immediately.")

	metricLeader      = coreMetrics.gauge("raft_leader", "1 on the leader.")
	metricKnowsLeader = coreMetrics.gauge("raft_leader_known",
		"1 if a leader is known. If 0 everywhere, quorum is lost and changes fail.")
	metricTerm        = coreMetrics.gauge("raft_term", "Raft term; each election adds one.")
	metricVoters      = coreMetrics.gauge("raft_voters", "Voting members.")
	metricVotersAlive = coreMetrics.gauge("raft_voters_alive", "Voters alive in gossip; a majority is required.")
	metricCommit      = coreMetrics.gauge("raft_commit_index", "Last known committed log index.")
	metricApplied     = coreMetrics.gauge("raft_applied_index",
		"Last applied log index. If far behind the commit index, the disk or CPU is too slow.")
	metricContact = coreMetrics.gauge("raft_last_contact_seconds", "Time since leader contact; 0 on the leader.")
	metricStall   = coreMetrics.gauge("raft_disk_stall",
		"1 if the home directory's disk is unresponsive. The member gives up its roles automatically.")
	metricElections  = coreMetrics.counter("raft_elections_total", "Elections this member won. One after a change of the holder is normal.")
	metricCanary     = coreMetrics.counter("raft_canary_errors_total", "Failed test writes: the disk is full or broken.")
	metricProposals  = coreMetrics.counter("raft_proposals_total", "Commands proposed by this member.")
	metricForwarded  = coreMetrics.counter("raft_forwarded_total", "Commands forwarded to the leader.")
	metricHandshakes = coreMetrics.counter("raft_handshakes_refused_total",
		"TLS handshakes refused on the raft port: a non-member or an expired certificate.", "reason")
	metricRaftRefused = coreMetrics.counter("raft_refused_total", "This member's commands refused by cluster rules.")
	metricApply       = coreMetrics.histogram("raft_apply_seconds",
		"Time from append to apply on the leader: two disks and a round trip. Above 0.1 s, check the disks.")

	metricOperations = coreMetrics.counter("operations_total", "Finished operations; see roundtable operations.", "kind", "outcome")
	metricOpSeconds  = coreMetrics.add("summary", metricPrefix+"operation_seconds", "Duration of finished operations.", "kind")
	metricRunning    = coreMetrics.gauge("operations_running", "Running or waiting operations.", "kind")
	metricOpPercent  = coreMetrics.gauge("operation_percent", "Progress of the oldest running operation, 0 to 100; 0 if none.", "kind")
	metricOpAge      = coreMetrics.gauge("operation_age_seconds",
		"Age of the oldest running operation, excluding waits for its turn, a block or a feature. "+
			"Above an hour, check roundtable operations.", "kind")

	metricUp     = coreMetrics.gauge("member_up", "1 if alive in gossip.", "id")
	metricFit    = coreMetrics.gauge("member_fit", "1 if fit to hold the lease; otherwise see roundtable status.", "id")
	metricOffset = coreMetrics.gauge("clock_offset_seconds",
		"Self-reported offset from the median clock. "+
			"Beyond 0.5 s, the member cannot be holder or leader: fix its time synchronization.", "id")
	metricMaintenance = coreMetrics.gauge("maintenance", "1 during cluster maintenance: no failover, even if the holder dies.")
	metricMaintained  = coreMetrics.gauge("member_maintenance", "1 if in maintenance: never chosen automatically.", "id")

	metricNodeInfo = coreMetrics.gauge("member_node_info",
		"Version reported by nodeos; always 1. A lasting mix means an unfinished upgrade.", "id", "version")
	metricConfigWaits = coreMetrics.gauge("member_config_waits",
		"1 if a new config.ini awaits a node restart; run roundtable rollout.", "id")

	metricNodeUp    = coreMetrics.gauge("node_up", "1 if the node is running and responding.")
	metricNodeState = coreMetrics.gauge("node_state",
		"1 for the current state. A failed node exited too often and stays down; see the manager's log.", "state")
	metricNodeHead = coreMetrics.gauge("node_head", "Head block number.")
	metricNodeLIB  = coreMetrics.gauge("node_lib", "Last irreversible block number.")
	metricNodeLag  = coreMetrics.gauge("node_lag",
		"Slots behind the best live member's head. Above 2, the node is unfit: check its peers and disk.")
	metricNodePeers    = coreMetrics.gauge("node_peers", "Connected p2p peers.")
	metricNodePaused   = coreMetrics.gauge("node_paused", "1 if production is paused, as on every standby.")
	metricNodeStarts   = coreMetrics.counter("node_starts_total", "Node starts.")
	metricNodeRestarts = coreMetrics.counter("node_restarts_total", "Restarts after an unexpected exit; see the manager's log.")
	metricNodeDisk     = coreMetrics.gauge("node_disk_bytes",
		"Size of each data disk, and space left before nodeos stops.", "dir", "metric")
	metricLogLines   = coreMetrics.counter("node_log_lines_total", "Node log lines by level (none if missing).", "level")
	metricLogUnknown = coreMetrics.counter("node_log_unknown_total",
		"Unrecognized node log lines. "+
			"Many after a nodeos upgrade mean the format changed and log-derived data may be missing.")
	metricLogDropped = coreMetrics.counter("node_log_dropped_total", "Node log lines dropped because the manager's log was too slow.")

	// These keep the names that node-manager gave them.
	metricHeadNumber = coreMetrics.add("gauge", "head_block_number", "Head block number.")
	metricHeadDrift  = coreMetrics.add("gauge", "head_block_time_drift", "Age of the head block in seconds.")
	metricReady      = coreMetrics.add("gauge", "ready", "1 if /health/ready passes: member joined, leader known, node running.")
	metricOldPeers   = coreMetrics.add("gauge", "nodeos_connected_peers_total", "Connected p2p peers. A gauge, named for compatibility.")
	metricDBSize     = coreMetrics.add("gauge", "nodeos_db_size_info_bytes",
		"State database: size, used, free, reclaimable. "+
			"Raise chain-state-db-size-mb before free runs out and nodeos stops.", "metric")
	metricProducing = coreMetrics.add("gauge", "nodeos_is_block_producer", "1 if the node is running and not paused.")

	metricOldBackups = coreMetrics.add("gauge", "successful_backups", "Cluster backups completed since this manager started.")

	metricRequests   = requestMetrics.counter("api_requests_total", "Requests served.", "route", "code")
	metricAPISeconds = requestMetrics.histogram("api_request_seconds",
		"Request latency, including waits for operations, excluding event streams.", "route")
	metricAPIRefused = coreMetrics.counter("api_refused_total",
		"Requests refused before processing. "+
			"no_token, bad_token: wrong credentials or an intruder; rate: rate limited.", "reason")
	metricStreams  = requestMetrics.gauge("api_event_streams", "Open event streams.")
	metricNotified = coreMetrics.counter("notifications_total",
		"Notifications (docs/monitoring.md): sent, failed (attempts), dropped (undelivered events). "+
			"If failed rises, run roundtable notify test.", "outcome")

	metricCertificate = coreMetrics.gauge("certificate_expiry_seconds",
		"Time until expiry. "+
			"Members renew their own with a third left; under two weeks, no member with the CA key is reachable.", "certificate")
)
