package observe

import (
	"fmt"
	"strings"

	"roundtable/api/alert"
)

// series are samples by name and labels, in promtool's notation: "1x20" is 1 followed by twenty more, "0+2x20" grows.
type series map[string]string

// forever is longer than any case.
const forever = "x400"

// each adds one series for each member's instance.
func (s series) each(name, labels, values string) {
	for _, m := range []string{"m1", "m2", "m3"} {
		s.one(m, name, labels, values)
	}
}

// one sets the series of one member's instance.
func (s series) one(member, name, labels, values string) {
	if labels != "" {
		labels = "," + labels
	}
	s[fmt.Sprintf(`%s{job="roundtable",cluster="c",instance="%s:9080"%s}`, name, member, labels)] = values
}

// seen adds one series per instance about each member.
func (s series) seen(name string, values func(by, id string) string) {
	for _, by := range []string{"m1", "m2", "m3"} {
		for _, id := range []string{"m1", "m2", "m3"} {
			s.one(by, name, `id="`+id+`"`, values(by, id))
		}
	}
}

// alert adds the series of an alert that only one member reports.
func (s series) alert(code, severity, values string) {
	s.one("m2", "roundtable_alerts", fmt.Sprintf("code=%q,severity=%q", code, severity), values)
	if rule := alert.Of(code).Rule; rule != "" {
		s.one("m2", "roundtable_alert_rule", fmt.Sprintf("code=%q,alertname=%q", code, rule), "1"+forever)
	}
}

// alertAbout is alert for one that is about a member.
func (s series) alertAbout(id, code, severity, values string) {
	s.alert(code, severity, values)
	s.one("m2", "roundtable_member_alerts", fmt.Sprintf("code=%q,severity=%q,id=%q", code, severity, id), values)
}

func always(v string) func(string, string) string {
	return func(string, string) string { return v + forever }
}

// The labels of a kind of backup in a repository, and of a plan.
const (
	of      = `repository="default",kind="data"`
	nightly = `plan="nightly",action="backup"`
)

// healthy is a healthy cluster: m1 holds the lease, m2 leads.
func healthy() series {
	s := series{}
	for _, name := range []string{"up", "roundtable_lease_held", "roundtable_raft_leader_known", "roundtable_node_up"} {
		s.each(name, "", "1"+forever)
	}
	for _, name := range []string{
		"roundtable_slots_doubled_total", "roundtable_slots_missed_total", "roundtable_gate_sealed", "roundtable_maintenance", "roundtable_raft_disk_stall",
		"roundtable_raft_canary_errors_total", "roundtable_node_lag", "roundtable_node_restarts_total", "roundtable_node_log_unknown_total",
	} {
		s.each(name, "", "0"+forever)
	}
	for _, id := range []string{"m1", "m2", "m3"} {
		s.one(id, "roundtable_member_info", `id="`+id+`"`, "1"+forever)
	}
	s.each("roundtable_node_lib", "", "0+10"+forever)
	s.each("roundtable_raft_voters", "", "3"+forever)
	s.each("roundtable_raft_voters_alive", "", "3"+forever)
	s.each("roundtable_raft_elections_total", "", "1"+forever)
	s.each("process_start_time_seconds", "", "1000"+forever)
	s.each("roundtable_node_state", `state="failed"`, "0"+forever)
	s.each("roundtable_node_state", `state="running"`, "1"+forever)
	s.each("roundtable_gate_refused_total", `reason="no_lease"`, "3"+forever)
	s.each("roundtable_gate_refused_total", `reason="client_gone"`, "0+1"+forever)
	s.each("roundtable_api_refused_total", `reason="no_token"`, "3"+forever)
	s.each("roundtable_certificate_expiry_seconds", `certificate="member"`, fmt.Sprint(60*86400)+forever)
	s.each("nodeos_db_size_info_bytes", `metric="size"`, "1000"+forever)
	s.each("roundtable_node_disk_bytes", `dir="/data",metric="size"`, "1000"+forever)
	s.each("roundtable_node_disk_bytes", `dir="/data",metric="left"`, "400"+forever)
	s.each("nodeos_db_size_info_bytes", `metric="free"`, "900"+forever)
	for _, kind := range []string{"grant", "transfer", "release", "failover"} {
		s.each("roundtable_lease_changes_total", `kind="`+kind+`"`, "2"+forever)
	}
	for _, le := range []string{"0.05", "0.1", "0.2", "0.5", "+Inf"} {
		s.each("roundtable_gate_sign_seconds_bucket", `le="`+le+`"`, "0+2"+forever)
	}
	for _, kind := range []string{"handoff", "restart", "upgrade", "rollout", "backup", "restore", "verify", "sweep", "scan"} {
		s.each("roundtable_operation_age_seconds", `kind="`+kind+`"`, "0"+forever)
		for _, outcome := range []string{"done", "failed", "canceled", "expired"} {
			s.each("roundtable_operations_total", fmt.Sprintf("kind=%q,outcome=%q", kind, outcome), "0"+forever)
		}
	}
	s.each("roundtable_backup_last_success_timestamp_seconds", of, "0+5"+forever) // time starts at 0 in these cases
	s.each("roundtable_backup_last_verified_timestamp_seconds", of, "0+5"+forever)
	for _, state := range []string{"running", "done", "damaged", "failed", "expired"} {
		s.each("roundtable_backups", of+fmt.Sprintf(",state=%q", state), map[bool]string{true: "3", false: "0"}[state == "done"]+forever)
	}
	for _, action := range []string{"backup", "verify"} {
		s.each("roundtable_backup_planned", of+fmt.Sprintf(",action=%q", action), "1"+forever)
	}
	s.each("roundtable_plan_due_timestamp_seconds", nightly, "10000000"+forever)
	s.each("roundtable_plan_skipped_total", nightly, "2"+forever)
	s.each("roundtable_build_info", `version="v1"`, "1"+forever)
	for _, by := range []string{"m1", "m2", "m3"} {
		for _, id := range []string{"m1", "m2", "m3"} {
			s.one(by, "roundtable_member_node_info", fmt.Sprintf("id=%q,version=%q", id, "v1.2.2"), "1"+forever)
		}
	}
	s.seen("roundtable_member_config_waits", always("0"))
	s.seen("roundtable_member_up", always("1"))
	s.seen("roundtable_member_fit", always("1"))
	s.seen("roundtable_member_maintenance", always("0"))
	s.seen("roundtable_clock_offset_seconds", always("0.01"))
	s.seen("roundtable_lease_holder", func(_, id string) string {
		if id == "m1" {
			return "1" + forever
		}
		return "0" + forever
	})
	return s
}

// ruleCase is a cluster that is healthy for a minute (12 samples at 5 s), and then is not. At quiet no alert fires yet; at the end exactly
// these do, with their severities.
type ruleCase struct {
	name  string
	step  string // interval between samples; "": 5s
	turn  func(s series)
	quiet string
	end   string
	fires []string // "Name/severity"
}

var ruleCases = []ruleCase{
	{name: "all is well", turn: func(series) {}, quiet: "1m", end: "20m"},
	{
		name: "doubled", quiet: "55s", end: "1m5s", fires: []string{"DoubleSigned/critical"},
		turn: func(s series) { s.one("m2", "roundtable_slots_doubled_total", "", "0x11 1"+forever) },
	},
	{
		name: "doubled, and started again", quiet: "55s", end: "30m", fires: []string{"DoubleSigned/critical"},
		turn: func(s series) { s.one("m2", "roundtable_slots_doubled_total", "", "0x11 1x5 0"+forever) },
	},
	{
		name: "another instance is down", quiet: "5s", end: "30m",
		fires: []string{"NobodySigns/critical", "ScrapeDown/warning"},
		turn:  func(s series) { s[`up{job="roundtable@test",cluster="test",instance="m1:9081"}`] = "0" + forever },
	},
	{
		name: "two instances with one label", quiet: "55s", end: "2m", fires: []string{"ClusterLabelShared/warning"},
		turn: func(s series) { s[`up{job="roundtable@test",cluster="c",instance="m1:9081"}`] = "1" + forever },
	},
	{
		name: "one that is cut off knows of no lease, leader or member", quiet: "1m40s", end: "30m",
		fires: []string{"StatusAlert/critical"},
		turn: func(s series) {
			s.one("m3", "roundtable_lease_held", "", "1x11 0"+forever)
			s.one("m3", "roundtable_raft_leader_known", "", "1x11 0"+forever)
			s.one("m3", "roundtable_member_up", `id="m1"`, "1x11 0"+forever)
			s.one("m3", "roundtable_member_up", `id="m2"`, "1x11 0"+forever)
			s.one("m3", "roundtable_member_fit", `id="m1"`, "1x11 0"+forever)
			s.one("m3", "roundtable_member_fit", `id="m2"`, "1x11 0"+forever)
			s.one("m3", "roundtable_raft_voters_alive", "", "3x11 1"+forever)
			s.one("m3", "roundtable_alerts", `code="no_holder",severity="critical"`, "_x12 1"+forever)
		},
	},
	{
		name: "nobody can be asked", quiet: "1m5s", end: "30m", fires: []string{"NobodySigns/critical", "ScrapeDown/warning"},
		turn: func(s series) {
			for name := range s {
				s[name] = "_" + forever
			}
			s.each("up", "", "1x11 0"+forever)
			s.each("roundtable_lease_held", "", "1x11 stale")
		},
	},
	{
		name: "a failover", quiet: "55s", end: "1m5s", fires: []string{"SlotsMissed/warning"},
		turn: func(s series) {
			s.each("roundtable_slots_missed_total", "", "0x11 5"+forever)
			s.alert("slots_missed", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "a microfork", quiet: "55s", end: "3m",
		turn: func(s series) {
			s.each("roundtable_slots_missed_total", "", "0x11 1"+forever)
			s.alert("slots_missed", "info", "_x12 1"+forever)
		},
	},
	{
		name: "no relay can be asked", quiet: "1m5s", end: "30m", fires: []string{"NobodyServes/critical", "ScrapeDown/warning"},
		turn: func(s series) {
			s.each("up", "", "1x11 0"+forever)
			s.each("roundtable_nodes_serving", "", "2x11 stale")
		},
	},
	{
		name: "what status has judged is not judged again", step: "1m", quiet: "1m", end: "5h",
		turn: func(s series) {
			s.one("m2", "nodeos_db_size_info_bytes", `metric="free"`, "80"+forever)
			s.each("roundtable_lease_held", "", "0"+forever) // as after a yield
			s.each("roundtable_backup_last_verified_timestamp_seconds", of, "0"+forever)
		},
	},
	{
		name: "a node that is down", quiet: "55s", end: "5m", fires: []string{"NodeDown/warning"},
		turn: func(s series) {
			s.one("m3", "roundtable_node_up", "", "1x11 0"+forever)
			s.alertAbout("m3", "member_unfit", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "a node behind", quiet: "55s", end: "2m", fires: []string{"NodeBehind/warning"},
		turn: func(s series) {
			s.one("m3", "roundtable_node_lag", "", "0x11 11"+forever)
			s.alertAbout("m3", "member_unfit", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "hands change", quiet: "1m20s", end: "2m", fires: []string{"LeaseFlapping/warning"},
		turn: func(s series) { s.each("roundtable_lease_changes_total", `kind="grant"`, "2x11 2+1x9 12"+forever) },
	},
	{
		name: "a rolling restart", quiet: "1m20s", end: "5m",
		turn: func(s series) {
			s.each("roundtable_lease_changes_total", `kind="transfer"`, "2x11 3x20 4"+forever)
			s.one("m1", "process_start_time_seconds", "", "1000x11 2000"+forever)
			s.one("m2", "process_start_time_seconds", "", "1000x23 3000"+forever)
			s.one("m2", "roundtable_raft_elections_total", "", "1x23 0x2 1"+forever)
		},
	},
	{
		name: "an upgrade that fails", quiet: "55s", end: "1m20s", fires: []string{"OperationFailed/warning"},
		turn: func(s series) {
			s.each("roundtable_operations_total", `kind="upgrade",outcome="failed"`, "0x11 1"+forever)
		},
	},
	{
		name: "a while after a restart that expired", quiet: "55s", end: "20m",
		turn: func(s series) {
			s.each("roundtable_operations_total", `kind="restart",outcome="expired"`, "0x11 1"+forever)
		},
	},
	{
		name: "a handoff that fails, and an upgrade that is canceled", quiet: "55s", end: "5m",
		turn: func(s series) {
			s.each("roundtable_operations_total", `kind="handoff",outcome="failed"`, "0x11 1"+forever)
			s.each("roundtable_operations_total", `kind="upgrade",outcome="canceled"`, "0x11 1"+forever)
		},
	},
	{
		name: "an upgrade without an end", step: "1m", quiet: "1h", end: "1h20m", fires: []string{"OperationLong/warning"},
		turn: func(s series) { s.each("roundtable_operation_age_seconds", `kind="upgrade"`, "0x11 0+60"+forever) },
	},
	{
		name: "a backup of many hours", step: "1m", quiet: "1h", end: "5h",
		turn: func(s series) { s.each("roundtable_operation_age_seconds", `kind="backup"`, "0x11 0+60"+forever) },
	},
	{
		name: "a backup without an end", step: "10m", quiet: "13h", end: "15h", fires: []string{"OperationLong/warning"},
		turn: func(s series) {
			s.each("roundtable_operation_age_seconds", `kind="backup"`, "0x11 0+600"+forever)
		},
	},
	{
		name: "a while after a verification that expired, and a restore that was canceled", quiet: "55s", end: "20m",
		turn: func(s series) {
			s.each("roundtable_operations_total", `kind="verify",outcome="expired"`, "0x11 1"+forever)
			s.each("roundtable_operations_total", `kind="restore",outcome="canceled"`, "0x11 1"+forever)
		},
	},
	{
		name: "a job that is behind", step: "1m", quiet: "4m", end: "8m", fires: []string{"JobNeedsAttention/warning"},
		turn: func(s series) {
			s.alert("job_behind", "info", "1x4 stale")
			s.alert("job_behind", "warning", "_x5 1"+forever)
		},
	},
	{
		name: "a reader that keeps restarting", step: "1m", quiet: "4m", end: "10m", fires: []string{"ReaderDown/warning"},
		turn: func(s series) {
			s.one("m3", "roundtable_reader_state", `state="running"`, "1"+forever)
			s.one("m3", "roundtable_reader_restarts_total", "", "0x3 1+1"+forever)
		},
	},
	{
		name: "a reader that is behind", step: "1m", quiet: "4m", end: "8m", fires: []string{"ReaderNeedsAttention/warning"},
		turn: func(s series) {
			s.alert("reader_behind", "info", "1x4 stale")
			s.alert("reader_behind", "warning", "_x5 1"+forever)
		},
	},
	{
		name: "one without a quorum sees our windows signed", quiet: "3m", end: "30m",
		fires: []string{"StatusAlert/warning"},
		turn: func(s series) {
			s.one("m2", "roundtable_lease_held", "", "1x11 0"+forever)
			s.one("m2", "roundtable_raft_leader_known", "", "1x11 0"+forever)
			s.alert("no_leader", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "the chain seems lost while the nodes return", quiet: "1m5s", end: "5m",
		turn: func(s series) {
			s.alert("chain_lost", "critical", "_x12 1 1 0"+forever)
		},
	},
	{
		name: "the chain is lost", quiet: "55s", end: "1m20s", fires: []string{"ChainLost/critical"},
		turn: func(s series) {
			s.alert("chain_lost", "critical", "_x12 1"+forever)
		},
	},
	{
		name: "alerts without rules of their own", quiet: "1m30s", end: "5m",
		fires: []string{"StatusAlert/critical", "StatusAlert/warning"},
		turn: func(s series) {
			s.alert("signing_key_missing", "critical", "_x12 1"+forever)
			s.alert("not_registered", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "a log is stuck", quiet: "1m55s", end: "2m20s", fires: []string{"MemberDegraded/warning"},
		turn: func(s series) {
			s.alert("log_stuck", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "a feature has panicked", quiet: "55s", end: "1m20s", fires: []string{"FeatureStopped/warning"},
		turn: func(s series) {
			s.alert("feature_stopped", "warning", "_x12 1"+forever)
		},
	},
	{
		name: "unregprod is sent", quiet: "55s", end: "1m20s", fires: []string{"LastResortSent/critical"},
		turn: func(s series) {
			s.alert("last_resort_sent", "critical", "_x12 1"+forever)
		},
	},
	{
		name: "two versions of roundtable", step: "10m", quiet: "24h", end: "28h", fires: []string{"VersionsDiffer/warning"},
		turn: func(s series) {
			s.one("m3", "roundtable_build_info", `version="v1"`, "1x11 stale")
			s.one("m3", "roundtable_build_info", `version="v2"`, "_x11 1"+forever)
		},
	},
	{
		name: "maintenance of the cluster", step: "1m", quiet: "10m", end: "2h20m",
		fires: []string{"FailoverOff/warning", "MaintenanceForgotten/warning"},
		turn:  func(s series) { s.each("roundtable_maintenance", "", "0x11 1"+forever) },
	},
	{
		name: "failover is switched off", quiet: "55s", end: "1m", fires: []string{"FailoverOff/warning"},
		turn: func(s series) { s.each("roundtable_failover_off", "", "0x11 1"+forever) },
	},
	{
		name: "maintenance of a member", step: "1m", quiet: "1h55m", end: "2h20m", fires: []string{"MaintenanceForgotten/warning"},
		turn: func(s series) {
			for _, by := range []string{"m1", "m2", "m3"} {
				s.one(by, "roundtable_member_maintenance", `id="m3"`, "0x11 1"+forever)
			}
		},
	},
	{
		name: "a slow signer", quiet: "1m30s", end: "7m", fires: []string{"GateSlow/warning"},
		turn: func(s series) {
			for _, le := range []string{"0.05", "0.1"} {
				s.one("m1", "roundtable_gate_sign_seconds_bucket", `le="`+le+`"`, "0+2x11 24"+forever)
			}
		},
	},
	{
		name: "three slow signatures", quiet: "55s", end: "12m",
		turn: func(s series) {
			for _, le := range []string{"0.05", "0.1"} {
				s.one("m1", "roundtable_gate_sign_seconds_bucket", `le="`+le+`"`, "0+2x11 21+2"+forever)
			}
		},
	},
	{
		name: "a node that is refused", quiet: "1m10s", end: "2m30s", fires: []string{"GateRefusals/warning"},
		turn: func(s series) { s.one("m1", "roundtable_gate_refused_total", `reason="no_lease"`, "3x11 3+1"+forever) },
	},
	{
		name: "one manager is gone", quiet: "1m25s", end: "1m40s", fires: []string{"MemberDown/warning", "ScrapeDown/warning"},
		turn: func(s series) { gone(s, "m3") },
	},
	{
		name: "one manager is gone for long", quiet: "1m25s", end: "5m", fires: []string{"MemberDown/warning", "NoQuorumMargin/warning", "ScrapeDown/warning"},
		turn: func(s series) { gone(s, "m3") },
	},
	{
		name: "a stalled disk", quiet: "1m", end: "1m10s", fires: []string{"DiskStall/warning"},
		turn: func(s series) { s.one("m2", "roundtable_raft_disk_stall", "", "0x11 1"+forever) },
	},
	{
		name: "a broken disk", quiet: "55s", end: "1m10s", fires: []string{"DiskStall/warning"},
		turn: func(s series) { s.one("m2", "roundtable_raft_canary_errors_total", "", "0x11 0+1"+forever) },
	},
	{
		name: "a clock", quiet: "1m25s", end: "1m35s", fires: []string{"ClockOff/warning"},
		turn: func(s series) {
			for _, by := range []string{"m1", "m2", "m3"} {
				s.one(by, "roundtable_clock_offset_seconds", `id="m2"`, "0.01x11 -0.4"+forever)
			}
		},
	},
	{
		name: "a manager that ends itself", quiet: "1m5s", end: "2m", fires: []string{"ManagerCrashLoop/warning"},
		turn: func(s series) { s.one("m2", "process_start_time_seconds", "", "1000x11 1001 1002 1003"+forever) },
	},
	{
		name: "a node that ends", quiet: "1m5s", end: "2m", fires: []string{"NodeCrashLoop/warning"},
		turn: func(s series) { s.one("m2", "roundtable_node_restarts_total", "", "0x11 1 2 3"+forever) },
	},
	{
		name: "a node that stays down", quiet: "55s", end: "1m10s", fires: []string{"NodeCrashLoop/warning"},
		turn: func(s series) { s.one("m2", "roundtable_node_state", `state="failed"`, "0x11 1"+forever) },
	},
	{
		name: "a new nodeos", quiet: "1m5s", end: "3m", fires: []string{"UnknownNodeosLines/warning"},
		turn: func(s series) { s.one("m2", "roundtable_node_log_unknown_total", "", "0x11 0+5"+forever) },
	},
	{
		name: "somebody guesses", quiet: "1m10s", end: "2m", fires: []string{"APIRefusals/warning"},
		turn: func(s series) { s.one("m2", "roundtable_api_refused_total", `reason="no_token"`, "3x11 3+5"+forever) },
	},
}

// gone stops a member after a minute: it is no longer scraped, and the others report it missing.
func gone(s series, member string) {
	for name, values := range s {
		if strings.Contains(name, `instance="`+member) {
			s[name] = strings.Replace(values, forever, "x11 stale", 1)
		}
	}
	s.one(member, "up", "", "1x11 0"+forever)
	for _, by := range []string{"m1", "m2", "m3"} {
		if by != member {
			s.one(by, "roundtable_member_up", `id="`+member+`"`, "1x11 0"+forever)
			s.one(by, "roundtable_member_fit", `id="`+member+`"`, "1x11 0"+forever)
			s.one(by, "roundtable_raft_voters_alive", "", "3x11 2"+forever)
		}
	}
	s.alertAbout(member, "member_down", "warning", "_x12 1"+forever)
	s.alert("no_quorum_margin", "warning", "_x12 1"+forever)
}
