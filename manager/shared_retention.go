package manager

import (
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/feature/sharedconf"
	"roundtable/internal/feature/sharedconf/fields"
	"roundtable/manager/nodebackup"
)

// agreedRetention applies keep rules only while the members agree on them. Otherwise an election would decide whose
// rules count.
type agreedRetention struct {
	*nodebackup.Runner
	m *manager
}

// Expired judges by the configuration that it has applied: this member's own report may still show an earlier one.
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

// firstVersionWithSummary is the entry version of the first program that reports its settings.
const firstVersionWithSummary = 10

// rulesAgree reports whether the other members accept some keep rules. A member that is down counts with its last
// report. If there is none, another member must confirm the rules, so that a dead host does not fill the store.
func rulesAgree(repository string, own sharedconf.Digest, others []health.Peer) bool {
	unheard, confirmed := false, false
	for _, p := range others {
		switch r := p.Report.Reach; {
		case r != nil && r.Settings != nil:
			rules := r.Settings.RulesOf(repository)
			if rules != own && rules != sharedconf.Exempt {
				return false
			}
			confirmed = confirmed || rules == own
		case !p.Alive:
			unheard = true
		case p.Report.EntryVersion >= firstVersionWithSummary:
			return false // it has just started
		}
	}
	return confirmed || !unheard
}
