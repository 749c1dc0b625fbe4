package api

import (
	"github.com/prometheus/client_golang/prometheus"

	"roundtable/meter"
)

// family is one metric's contract: its name, type and labels stay as they are; dashboards and alerts in deploy/ and those of
// operators rest on them. The help has what to do, where there is something to do. docs/reference/metrics.md is
// written from these.
type family struct {
	name, kind, help string
	labels           []string
	desc             *prometheus.Desc
}

// families are all metrics of ours, in the order of the reference.
var families []*family

func declare(kind, name, help string, labels []string) *family {
	f := &family{name: name, kind: kind, help: help, labels: labels, desc: prometheus.NewDesc(name, help, labels, nil)}
	families = append(families, f)
	return f
}

const prefix = "roundtable_"

func gauge(name, help string, labels ...string) *family {
	return declare("gauge", prefix+name, help, labels)
}

func counter(name, help string, labels ...string) *family {
	return declare("counter", prefix+name, help, labels)
}

func histogram(name, help string, labels ...string) *family {
	return declare("histogram", prefix+name, help, labels)
}

func summary(name, help string, labels ...string) *family {
	return declare("summary", prefix+name, help, labels)
}

// plainGauge has a name without our prefix, which the tools before us gave it.
func plainGauge(name, help string, labels ...string) *family {
	return declare("gauge", name, help, labels)
}

// sample is where a scrape's values go.
type sample chan<- prometheus.Metric

// put gives a gauge or a counter its value.
func (out sample) put(f *family, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if f.kind == "counter" {
		kind = prometheus.CounterValue
	}
	out <- prometheus.MustNewConstMetric(f.desc, kind, value, labels...)
}

// count gives a counter its value.
func (out sample) count(f *family, n uint64, labels ...string) { out.put(f, float64(n), labels...) }

// mark gives a gauge 1 or 0.
func (out sample) mark(f *family, yes bool, labels ...string) {
	value := 0.0
	if yes {
		value = 1
	}
	out.put(f, value, labels...)
}

// spread gives a histogram its buckets.
func (out sample) spread(f *family, d meter.Distribution) {
	buckets, sum := map[float64]uint64{}, uint64(0)
	for i, bound := range d.Bounds {
		if i < len(d.Counts) {
			sum += d.Counts[i]
		}
		buckets[bound.Seconds()] = sum
	}
	out <- prometheus.MustNewConstHistogram(f.desc, d.Count, d.Sum.Seconds(), buckets)
}

// total gives a summary its count and sum.
func (out sample) total(f *family, n uint64, sum float64, labels ...string) {
	out <- prometheus.MustNewConstSummary(f.desc, n, sum, nil, labels...)
}

var (
	famBuild  = gauge("build_info", "Roundtable version; always 1. A lasting mix means an unfinished upgrade.", "version")
	famMember = gauge("member_info", "Member and cluster identity; always 1.", "id", "cluster")

	famEpoch       = gauge("lease_epoch", "Lease epoch; each grant or handoff adds one. A lagging member is cut off or its disk has stalled.")
	famHeld        = gauge("lease_held", "1 if any member may sign the current slot. If 0 everywhere, production has stopped: run roundtable status.")
	famHolder      = gauge("lease_holder", "1 for the holder of an open lease.", "id")
	famSlotsLeft   = gauge("lease_slots_left", "Leased slots after the current one. If negative, check the leader and holder.")
	famExtensions  = counter("lease_extensions_total", "Lease extensions this member committed; one or two per second while holder.")
	famUnextended  = counter("lease_extension_failures_total", "This member's extensions not committed within a slot. If rising steadily, check raft_apply_seconds, the leader's disk and the network.")
	famExtend      = histogram("lease_extend_seconds", "Time from proposing an extension to applying it. Near 0.5 s the lease is at risk: check the leader's disk and the network.")
	famLeaseRefuse = counter("lease_refused_total", "This member's proposals refused by a lease rule. A few are normal when the holder changes; report a steady rate as a bug.", "rule")
	famChanges     = counter("lease_changes_total", "Lease changes: grant, transfer, release. A grant after an unreleased lease also counts as failover.", "kind")
	famAlarms      = counter("alarms_total", "Alarms recorded; see roundtable history.")

	famGateOpen    = gauge("gate_open", "1 if the gate may sign (holder only).")
	famGateSealed  = gauge("gate_sealed", "1 if a foreign block or clock jump closed the gate until the manager restarts. Check roundtable status before restarting.")
	famSignatures  = counter("gate_signatures_total", "Signatures issued.")
	famRefused     = counter("gate_refused_total", "Signing requests refused. no_lease and closed are normal when the holder changes; for signer_error, check the signer; for others, see docs/reference/errors.md.", "reason")
	famSignSeconds = histogram("gate_sign_seconds", "Signing latency. nodeos times out at 0.4 s; above 0.1 s, check the signer.")
	famMismatches  = counter("gate_mismatches_total", "Blocks in the node's log that differ from what this gate signed.")

	famDue     = counter("slots_due_total", "Your slots in finished windows.")
	famSigned  = counter("slots_signed_total", "Your slots with a block on the chain.")
	famMissed  = counter("slots_missed_total", "Your slots without a block on the chain; see roundtable history.")
	famDoubled = counter("slots_doubled_total", "Your producers' blocks that this cluster did not sign, or signed differently. Above 0, another signer has the key: stop it immediately.")

	famLeader      = gauge("raft_leader", "1 on the leader.")
	famKnowsLeader = gauge("raft_leader_known", "1 if a leader is known. If 0 everywhere, quorum is lost and changes fail.")
	famTerm        = gauge("raft_term", "Raft term; each election adds one.")
	famVoters      = gauge("raft_voters", "Voting members.")
	famVotersAlive = gauge("raft_voters_alive", "Voters alive in gossip; a majority is required.")
	famCommit      = gauge("raft_commit_index", "Last known committed log index.")
	famApplied     = gauge("raft_applied_index", "Last applied log index. If far behind the commit index, the disk or CPU is too slow.")
	famContact     = gauge("raft_last_contact_seconds", "Time since leader contact; 0 on the leader.")
	famStall       = gauge("raft_disk_stall", "1 if the home directory's disk is unresponsive. The member gives up its roles automatically.")
	famElections   = counter("raft_elections_total", "Elections this member won.")
	famCanary      = counter("raft_canary_errors_total", "Failed test writes: the disk is full or broken.")
	famProposals   = counter("raft_proposals_total", "Commands proposed by this member.")
	famForwarded   = counter("raft_forwarded_total", "Commands forwarded to the leader.")
	famHandshakes  = counter("raft_handshakes_refused_total", "TLS handshakes refused on the raft port: a non-member or an expired certificate.", "reason")
	famRaftRefused = counter("raft_refused_total", "This member's commands refused by cluster rules.")
	famApply       = histogram("raft_apply_seconds", "Time from append to apply on the leader: two disks and a round trip. Above 0.1 s, check the disks.")

	famOperations = counter("operations_total", "Finished operations; see roundtable operations.", "kind", "outcome")
	famOpSeconds  = summary("operation_seconds", "Duration of finished operations.", "kind")
	famRunning    = gauge("operations_running", "Running or waiting operations.", "kind")
	famOpPercent  = gauge("operation_percent", "Progress of the oldest running operation, 0 to 100; 0 if none.", "kind")
	famOpAge      = gauge("operation_age_seconds", "Age of the oldest running operation, excluding waits for its turn, a block or a feature. Above an hour, check roundtable operations.", "kind")

	famBackups        = gauge("backups", "Backups in the catalog. Damaged ones cannot be restored: replace them and check the storage.", "repository", "kind", "state")
	famBackupLast     = gauge("backup_last_success_timestamp_seconds", "Unix time the newest valid backup finished; 0 if planned but none exists. If too old, check roundtable backup list and roundtable operations.", "repository", "kind")
	famBackupVerified = gauge("backup_last_verified_timestamp_seconds", "Unix time a valid backup last passed verification; 0 if never. Schedule one with roundtable plan add.", "repository", "kind")
	famBackupBytes    = gauge("backup_bytes", "Newest valid backup: size (apparent), data (without sparse holes), stored (added to the repository).", "repository", "kind", "what")
	famBackupStored   = gauge("backup_stored_bytes", "Total bytes that valid backups added to the repository.", "repository", "kind")
	famBackupSeconds  = gauge("backup_seconds", "Duration of the newest valid backup.", "repository", "kind")
	famPlanDue        = gauge("plan_due_timestamp_seconds", "Unix time of the next run; absent for disabled or block-based plans. If overdue, see roundtable plan show.", "plan", "action")
	famPlanFired      = gauge("plan_fired_timestamp_seconds", "Unix time the last run started; 0 if never.", "plan", "action")
	famPlanFirings    = counter("plan_firings_total", "Runs started, cluster-wide.", "plan", "action")
	famPlanSkipped    = counter("plan_skipped_total", "Runs skipped, cluster-wide; see roundtable plan show.", "plan", "action")
	famPlanFailing    = gauge("plan_failing", "1 if the last run failed; see roundtable operations.", "plan", "action")

	famUp          = gauge("member_up", "1 if alive in gossip.", "id")
	famFit         = gauge("member_fit", "1 if fit to hold the lease; otherwise see roundtable status.", "id")
	famOffset      = gauge("clock_offset_seconds", "Self-reported offset from the median clock. Beyond 0.5 s, the member cannot be holder or leader: fix its time synchronization.", "id")
	famMaintenance = gauge("maintenance", "1 during cluster maintenance: no failover, even if the holder dies.")
	famMaintained  = gauge("member_maintenance", "1 if in maintenance: never chosen automatically.", "id")

	famNodeInfo    = gauge("member_node_info", "Version reported by nodeos; always 1. A lasting mix means an unfinished upgrade.", "id", "version")
	famConfigWaits = gauge("member_config_waits", "1 if a new config.ini awaits a node restart; run roundtable rollout.", "id")

	famNodeUp       = gauge("node_up", "1 if the node is running and responding.")
	famNodeState    = gauge("node_state", "1 for the current state. A failed node exited too often and stays down; see the manager's log.", "state")
	famNodeHead     = gauge("node_head", "Head block number.")
	famNodeLIB      = gauge("node_lib", "Last irreversible block number.")
	famNodeLag      = gauge("node_lag", "Slots behind the best live member's head. Above 2, the node is unfit: check its peers and disk.")
	famNodePeers    = gauge("node_peers", "Connected p2p peers.")
	famNodePaused   = gauge("node_paused", "1 if production is paused, as on every standby.")
	famNodeStarts   = counter("node_starts_total", "Node starts.")
	famNodeRestarts = counter("node_restarts_total", "Restarts after an unexpected exit; see the manager's log.")
	famNodeDisk     = gauge("node_disk_bytes", "Size of each data disk, and space left before nodeos stops.", "dir", "metric")
	famLogLines     = counter("node_log_lines_total", "Node log lines by level (none if missing).", "level")
	famLogUnknown   = counter("node_log_unknown_total", "Unrecognized node log lines. Many after a nodeos upgrade mean the format changed and log-derived data may be missing.")
	famLogDropped   = counter("node_log_dropped_total", "Node log lines dropped because the manager's log was too slow.")

	famHeadNumber = plainGauge("head_block_number", "Head block number.")
	famHeadDrift  = plainGauge("head_block_time_drift", "Age of the head block in seconds.")
	famReady      = plainGauge("ready", "1 if /health/ready passes: member joined, leader known, node running.")
	famOldPeers   = plainGauge("nodeos_connected_peers_total", "Connected p2p peers. A gauge, named for compatibility.")
	famDBSize     = plainGauge("nodeos_db_size_info_bytes", "State database: size, used, free, reclaimable. Raise chain-state-db-size-mb before free runs out and nodeos stops.", "metric")
	famProducing  = plainGauge("nodeos_is_block_producer", "1 if the node is running and not paused.")

	famOldBackups = plainGauge("successful_backups", "Cluster backups completed since this manager started.")

	famRequests   = counter("api_requests_total", "Requests served.", "route", "code")
	famAPISeconds = histogram("api_request_seconds", "Request latency, including waits for operations, excluding event streams.", "route")
	famAPIRefused = counter("api_refused_total", "Requests refused before processing. no_token, bad_token: wrong credentials or an intruder; rate: rate limited.", "reason")
	famStreams    = gauge("api_event_streams", "Open event streams.")
	famNotified   = counter("notifications_total", "Notifications (docs/monitoring.md): sent, failed (attempts), dropped (undelivered events). If failed rises, run roundtable notify test.", "outcome")

	famCertificate = gauge("certificate_expiry_seconds", "Time until expiry. Members renew their own with a third left; under two weeks, no member with the CA key is reachable.", "certificate")
)
