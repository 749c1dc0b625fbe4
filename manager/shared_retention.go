package manager

import (
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/feature/sharedconf"
	"roundtable/internal/feature/sharedconf/fields"
	"roundtable/manager/nodebackup"
)

// agreedRetention applies retention rules only while all members agree on them. Otherwise the outcome would depend on
// which member is the leader.
type agreedRetention struct {
	*nodebackup.Runner
	m *manager
}

// Expired returns the expired backups, or nil if the members disagree. It compares the others' rules with those it just
// applied, since this member's own report may be stale.
func (r agreedRetention) Expired(repository string, list []fsm.Backup, at time.Time) []string {
	c := r.m.config()
	expired := r.Runner.Expired(repository, list, at)
	state, _ := r.m.cluster.View()
	var others []health.Peer
	for id, member := range state.Members {
		if invited := member.API == ""; id != c.Manager.ID && member.HasNode() && !invited {
			others = append(others, r.m.cluster.Peers()[id])
		}
	}
	if r.m.config() != c || !rulesAgree(repository, fields.KeepRules(c, repository), others) {
		return nil
	}
	return expired
}

// firstVersionWithSummary is the first raft entry version at which members report their settings.
const firstVersionWithSummary = 10

// rulesAgree reports whether the other members agree with our retention rules. A member that is down is judged by its
// last report. If there is none, another member must confirm the rules. That suffices, so that a dead host cannot cause
// the store to fill up.
func rulesAgree(repository string, own sharedconf.Digest, others []health.Peer) bool {
	anyUnreported := false
	confirmed := false
	for _, p := range others {
		switch r := p.Report.Reach; {
		case r != nil && r.Settings != nil:
			rules := r.Settings.RulesOf(repository)
			if rules != own && rules != sharedconf.Exempt {
				return false
			}
			confirmed = confirmed || rules == own
		case !p.Alive:
			anyUnreported = true
		case p.Report.EntryVersion >= firstVersionWithSummary:
			return false // it has just started
		}
	}
	return confirmed || !anyUnreported
}
