// Package hostloss answers one question: what if this member's host died now? The answer never relies on that member,
// and depends only on the state and the members' reports.
package hostloss

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/jobs/schedule"
)

// The things that a cluster depends on: the values of wire.Risk.Need.
const (
	Majority  = "majority"
	Standby   = "standby"
	Chain     = "chain"
	Finalizer = "finalizer"
	CA        = "ca"
	Jobs      = "jobs"
	Backups   = "backups"
	Notify    = "notify"
	Settings  = "settings"
)

// Needs lists all needs, most important first.
var Needs = []string{Majority, Standby, Chain, Finalizer, CA, Jobs, Backups, Notify, Settings}

// Unknown is the severity of a risk that the reports can neither confirm nor rule out.
const Unknown = "unknown"

// Cluster is one member's view of the cluster.
type Cluster struct {
	State      *fsm.State
	Peers      map[string]health.Peer
	Voters     []string            // of the raft group; empty: unknown
	Candidates []control.Candidate // best first
}

// loss evaluates the cluster as it would be without one host.
type loss struct {
	Cluster
	lost      string
	survivors []string // the other members that are alive
	producers []string // the holder or, if it is lost, the failover candidates, best first
	risks     []wire.Risk
}

// Without returns the risks of losing a member's host, most important first.
func (c Cluster) Without(member string) []wire.Risk {
	l := &loss{Cluster: c, lost: member, risks: []wire.Risk{}}
	gone := func(id string) bool { return id == member || !c.Peers[id].Alive }
	l.survivors = slices.DeleteFunc(c.State.MemberIDs(), gone)
	if c.State.Cluster.NoProducer {
		l.checkMajority(wire.Info, "operations and jobs stop")
		l.checkService()
	} else {
		l.checkMajority(wire.Warning, "production stops")
		l.chooseProducers()
		l.checkChain()
		l.checkFinalizer()
	}
	l.checkSoleProvider(CA, "no other member has the CA key", HasCAKey)
	l.checkJobs()
	l.checkBackups()
	l.checkSoleProvider(Notify, "no other member sends notifications", notifies)
	l.checkSettings()
	return l.risks
}

// Warning returns the text of the warning for a need in risks, or "".
func Warning(risks []wire.Risk, need string) string {
	for _, r := range risks {
		if r.Need == need && r.Severity == wire.Warning {
			return r.Text
		}
	}
	return ""
}

func (l *loss) add(need, severity, format string, args ...any) {
	l.risks = append(l.risks, wire.Risk{Need: need, Severity: severity, Text: fmt.Sprintf(format, args...)})
}

func (l *loss) checkMajority(severity, impact string) {
	if len(l.Voters) == 0 {
		l.add(Majority, Unknown, "the voters are not known")
	}
	if !slices.Contains(l.Voters, l.lost) {
		return
	}
	var working []string
	var faults string
	for _, id := range l.Voters {
		switch p := l.Peers[id]; {
		case id == l.lost:
		case !p.Alive:
			faults += "; " + id + " is not alive"
		case p.Report.Stalled || p.Report.LogProblem != "":
			faults += "; the raft log of " + id + " does not advance"
		default:
			working = append(working, id)
		}
	}
	electable := func(id string) bool {
		partitioned := func(other string) bool { return l.cannotReach(id, other) || l.cannotReach(other, id) }
		return len(slices.DeleteFunc(slices.Clone(working), partitioned)) > len(l.Voters)/2
	}
	starting := slices.IndexFunc(working, l.justStarted)
	switch {
	case len(working) <= len(l.Voters)/2:
		l.add(Majority, severity, "only %d of %d voters are working, and %s%s",
			len(working), len(l.Voters), impact, faults)
	case slices.ContainsFunc(working, electable):
	case starting >= 0:
		l.add(Majority, severity, "%s has just started, and is not known to reach the other voters yet", working[starting])
	default:
		l.add(Majority, severity, "%s cannot elect a leader: open the raft port between them",
			strings.Join(working, ", "))
	}
}

// probeTime is how long the members may take to notice that a member which has started is reachable again.
const probeTime = 10 * time.Second

// justStarted reports whether the failed probes of a member may date from before its start.
func (l *loss) justStarted(id string) bool {
	m := l.State.Members[id]
	r := l.Peers[id].Report
	catchingUp := r.Incarnation != m.Incarnation
	return catchingUp || (m.Started != 0 && r.At-m.Started < probeTime.Milliseconds())
}

func (l *loss) cannotReach(from, to string) bool {
	r := l.Peers[from].Report.Reach
	return r != nil && slices.Contains(r.Unreached, to)
}

func (l *loss) chooseProducers() {
	if lease := l.State.Lease; lease.Open() && lease.Holder != l.lost {
		l.producers = []string{lease.Holder}
		return
	}
	for _, c := range l.Candidates {
		if c.Fit && c.ID != l.lost {
			l.producers = append(l.producers, c.ID)
		}
	}
	switch {
	case l.State.Cluster.Maintenance:
		l.add(Standby, wire.Warning, "nobody takes over, because maintenance is on")
	case len(l.producers) == 0:
		l.add(Standby, wire.Warning, "no standby is fit to take over")
	case !slices.ContainsFunc(l.producers, func(id string) bool { return !l.State.Homes[id].Trial.Failed }):
		l.add(Standby, wire.Warning, "every fit standby has a failed upgrade or configuration change")
	}
}

// checkFinalizer checks that another node could take over our finality voting. That requires the next holder to
// activate another key.
func (l *loss) checkFinalizer() {
	votes := false
	configured := false
	for _, p := range l.Peers {
		active := func(key string) bool { return health.KeyStart(key) == p.Report.Finality.Key }
		votes = votes || (p.Alive && p.Report.Fit && slices.ContainsFunc(l.State.Members[l.lost].Finalizers, active))
		configured = configured || p.Report.Finality.Account != ""
	}
	if !votes {
		return
	}
	if !configured {
		l.add(Finalizer, wire.Info, "our vote stops until you activate another finalizer key")
		return
	}
	for _, id := range l.producers {
		f := l.Peers[id].Report.Finality
		canVote := func(other string) bool {
			registered := func(key string) bool { return !f.Unregistered.Has(key) }
			return l.Peers[other].Report.Fit && slices.ContainsFunc(l.State.Members[other].Finalizers, registered)
		}
		canVoteSafely := func(other string) bool { return canVote(other) && !l.Peers[other].Report.Finality.WentBack }
		switch {
		case f.Account == "" || f.Check == health.CheckFailed:
			l.add(Finalizer, wire.Warning, "our vote stops, because %s has no working [finalizer] section", id)
		case f.Check != health.CheckPassed:
			l.add(Finalizer, Unknown, "%s has not checked its [finalizer] section", id)
		case !slices.ContainsFunc(l.survivors, canVote):
			l.add(Finalizer, wire.Warning, "our vote stops, because no other healthy node has a registered finalizer key")
		case !slices.ContainsFunc(l.survivors, canVoteSafely):
			l.add(Finalizer, wire.Warning, "our vote stops, because the nodes that could take it went back in time")
		default:
			continue
		}
		return
	}
}

// HasCAKey reports whether a member could sign certificates as of its last report.
func HasCAKey(p health.Peer) bool {
	r := p.Report.Reach
	return r != nil && r.CAKey != nil && *r.CAKey
}

func notifies(p health.Peer) bool {
	failed := func(a health.Alert) bool { return a.Code == "notification_failed" }
	return p.Report.Tells && !slices.ContainsFunc(p.Alerts, failed)
}

// checkSoleProvider adds an info-level risk if only the lost member has some capability.
func (l *loss) checkSoleProvider(need, text string, able func(health.Peer) bool) {
	if able(l.Peers[l.lost]) && !slices.ContainsFunc(l.survivors, func(id string) bool { return able(l.Peers[id]) }) {
		l.add(need, wire.Info, "%s", text)
	}
}

// afterFailover returns the state with the holder that the cluster would most likely have.
func (l *loss) afterFailover() *fsm.State {
	after := *l.State
	if len(l.producers) > 0 {
		after.Lease.Holder = l.producers[0]
	}
	return &after
}

// leavesNobodyAble reports whether some member can do a task now, and none could after the loss.
func (l *loss) leavesNobodyAble(able func(s *fsm.State, id string) bool) bool {
	anyAble := func(s *fsm.State, ids []string) bool {
		return slices.ContainsFunc(ids, func(id string) bool { return able(s, id) })
	}
	return anyAble(l.State, l.State.MemberIDs()) && !anyAble(l.afterFailover(), l.survivors)
}

func (l *loss) checkJobs() {
	var stranded []string
	for id, j := range l.State.Jobs {
		able := func(s *fsm.State, member string) bool {
			return schedule.MayRun(s, j, member) && !schedule.MayLackFiles(j, l.Peers[member])
		}
		if !j.Disabled && j.Spec.Kind != fsm.JobWorker && l.leavesNobodyAble(able) {
			stranded = append(stranded, id)
		}
	}
	slices.Sort(stranded)
	if len(stranded) > 0 {
		l.add(Jobs, wire.Info, "nobody can run these jobs: %s", strings.Join(stranded, ", "))
	}
}

func (l *loss) checkBackups() {
	var stranded []string
	for id, plan := range l.State.Plans {
		able := func(s *fsm.State, member string) bool {
			known := l.Peers[member].Report.Repositories
			hasRepository := known == nil || slices.Contains(known, plan.Task.Repository)
			planAllows := cmp.Or(plan.Task.Member, member) == member
			return s.Members[member].HasNode() && member != s.Lease.Holder && planAllows && hasRepository
		}
		if !plan.Disabled && plan.Name == fsm.KindBackup && l.leavesNobodyAble(able) {
			stranded = append(stranded, id)
		}
	}
	slices.Sort(stranded)
	if len(stranded) > 0 {
		l.add(Backups, wire.Info, "no standby can make the backups of these plans: %s", strings.Join(stranded, ", "))
	}
}
