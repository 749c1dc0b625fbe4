package status

import (
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// featuresByVersion lists the features added by each version of the raft log's entry format.
var featuresByVersion = map[uint32][]string{
	6: {
		"failover in one slot", "jobs", "readers", "handoffs without a holder", "recounts of missed slots",
		"changes of the chain id",
	},
	7: {
		"the record of our last final block", "deadlines that are extended while an operation makes progress",
		"jobs that follow another job or have several actions", "settling jobs after a recovery",
	},
	8: {"canceling an operation at any step", "retrying a rollout that a fault interrupted",
		"operations that stop the only node", "a second automatic restore within an hour"},
	9: {
		"the full check of jobs after all hosts were down",
		"guarding against the leases and jobs of a lost history",
		"remembering a canceled or harmful rollout beyond 64 operations",
		"refusing a configuration after its first crash", "backup restore --replace-history",
		"failover in one or two slots on hosts that stall",
	},
	10: {
		"skipping a periodic run that is in doubt", "a separate proof for each job that follows another",
		"backup restore --snapshot", "keeping production away from a change that has failed",
		"a plan's default retry", "remembering the verifications of expired backups",
	},
	11: {"applying a changed retention period to a job's existing items"},
	12: {"remembering the p2p addresses of members that have moved or left"},
	13: {
		"remembering the payments of removed and changed jobs", "refusing an overlay if another was stored meanwhile",
		"items whose places have text such as ***NAME***",
	},
}

// ClusterVersion returns the state of an upgrade of Roundtable.
func (s *Snapshot) ClusterVersion() wire.ClusterVersion {
	v := wire.ClusterVersion{
		InUse: s.State.VersionInUse(), Newest: fsm.EntryVersion, Finalized: s.finalized(), Ready: !s.finalized(),
		Unavailable: []string{}, Members: []wire.MemberProgram{},
	}
	for version := v.InUse + 1; version <= v.Newest; version++ {
		v.Unavailable = append(v.Unavailable, featuresByVersion[version]...)
	}
	for _, id := range s.State.MemberIDs() {
		m := s.State.Members[id]
		p := s.Peers[id]
		program := wire.MemberProgram{ID: id, Version: m.Version}
		switch {
		case !p.Alive:
			program.Obstacle = "is not alive"
		case p.Report.Incarnation != m.Incarnation:
			program.Obstacle = "is starting"
		default:
			program.EntryVersion = s.entryVersion(id)
			if program.EntryVersion < v.Newest {
				program.Obstacle = "runs an older version"
			}
		}
		if v.Finalized {
			program.Obstacle = ""
		}
		v.Ready = v.Ready && program.Obstacle == ""
		v.Members = append(v.Members, program)
	}
	return v
}

// Obstacles describes why an upgrade cannot be finalized yet; "" if nothing prevents it.
func Obstacles(v wire.ClusterVersion) string {
	var list []string
	for _, m := range v.Members {
		if m.Obstacle != "" {
			list = append(list, m.ID+" "+m.Obstacle)
		}
	}
	return strings.Join(list, ", ")
}

func (s *Snapshot) finalized() bool { return s.State.VersionInUse() >= fsm.EntryVersion }

// entryVersion returns the highest entry version that a member's binary supports. Until an upgrade is finalized, the
// member's record has a lower version.
func (s *Snapshot) entryVersion(id string) uint32 {
	m := s.State.Members[id]
	r := s.Peers[id].Report
	if r.Incarnation != m.Incarnation {
		return m.EntryVersion
	}
	return max(m.EntryVersion, r.EntryVersion)
}

func (s *Snapshot) checkUpgrade(alerts *Alerts) {
	if s.finalized() {
		return
	}
	v := s.ClusterVersion()
	hint := "roundtable cluster-version"
	if v.Ready {
		hint = "roundtable cluster-version finalize"
	}
	alerts.Add(wire.AlertUpgradeUnfinalized, "the upgrade of Roundtable is not finalized").
		Detail(", so members can still be downgraded").optionalDetail("; ", Obstacles(v)).
		Detail("; not available until then: %s", strings.Join(v.Unavailable, ", ")).Hint("%s", hint)
}
