package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/sharedconf"
	"roundtable/fsm"
)

// choose returns the member for a job's next attempt, or why there is none. needs is a block that must be irreversible
// on that member's node. For a worker job it returns nil, since workers claim their attempts, and only checks that a
// worker is connected and no limit is reached.
func (l *planner) choose(j fsm.Job, failedOn string, needs uint32) (*fsm.Runner, string) {
	if j.Spec.Kind == fsm.JobWorker {
		if len(l.workers(j)) == 0 {
			return nil, fmt.Sprintf("no worker that can %q is connected", j.Spec.Needs)
		}
		return nil, l.limitBlocker(j)
	}
	var able, unable []string
	for _, id := range l.state.MemberIDs() {
		if !isCandidate(l.state, j, id) {
			continue
		}
		if why := l.whyUnable(j, id, needs); why != "" {
			unable = append(unable, id+": "+why)
		} else {
			able = append(able, id)
		}
	}
	if searcher := l.nextSearcher(j, len(able) > 0); searcher != "" {
		able = []string{searcher}
	}
	switch {
	case len(able)+len(unable) == 0 && j.Spec.Member != "":
		return nil, fmt.Sprintf("there is no member %q", j.Spec.Member)
	case len(able) == 0:
		return nil, "no member can run it: " + cmp.Or(strings.Join(unable, "; "), "none has a node that takes transactions")
	case l.limitBlocker(j) != "":
		return nil, l.limitBlocker(j)
	}
	id := slices.MinFunc(able, func(a, b string) int {
		return cmp.Or(
			control.CompareBool(a == failedOn, b == failedOn),
			control.CompareBool(MayLackFiles(j, l.peers[a]), MayLackFiles(j, l.peers[b])),
			control.CompareBool(holdsLease(l.state, a), holdsLease(l.state, b)),
			control.CompareBool(j.HasFile(b), j.HasFile(a)), // the job's signing key is stored next to its file
			control.CompareBool(l.notHeardFrom(a), l.notHeardFrom(b)),
			cmp.Compare(runningOn(j, a), runningOn(j, b)),
			control.CompareBool(a <= j.Runner, b <= j.Runner), // round robin
			cmp.Compare(a, b),
		)
	})
	if l.notHeardFrom(id) {
		return nil, fmt.Sprintf("the new leader has not heard from %s yet", id)
	}
	return &fsm.Runner{Member: id, Incarnation: l.state.Members[id].Incarnation}, ""
}

// nextSearcher returns the member that should search for a job's unresolved transaction, or "" for the usual choice.
// Searching needs only blocks, so if the usual members have failed or are unavailable, every node is tried in turn.
func (l *planner) nextSearcher(j fsm.Job, anyAble bool) string {
	const usualTries = 2
	if f := j.Firing; f == nil || f.Tx == nil || (anyAble && f.Pieces[0].Failures < usualTries) {
		return ""
	}
	fit := slices.DeleteFunc(l.state.MemberIDs(), func(id string) bool {
		return l.unfitReason[id] != "" || l.peers[id].Report.Leaving
	})
	if len(fit) == 0 {
		return ""
	}
	return fit[max(slices.IndexFunc(fit, func(id string) bool { return id > j.Runner }), 0)]
}

func isCandidate(s *fsm.State, j fsm.Job, id string) bool {
	return j.Spec.Member == id || (j.Spec.Member == "" && s.Members[id].TakesTransactions())
}

// MayRun reports whether a job's definition lets a member run it. Other members may only search for the job's
// transaction.
func MayRun(s *fsm.State, j fsm.Job, id string) bool {
	return isCandidate(s, j, id) && whyBarred(s, j, id) == ""
}

// MayLackFiles reports whether a job that is not tied to a member may fail on p, because p reports a missing script or
// a missing or rejected key. The report does not identify the job.
func MayLackFiles(j fsm.Job, p health.Peer) bool {
	r := p.Report.Reach
	if j.Spec.Member != "" || r == nil {
		return false
	}
	if r.Settings.Of(sharedconf.JobFiles) == sharedconf.Missing {
		return true
	}
	return j.Spec.Kind == fsm.JobAction && r.Settings.Of(sharedconf.JobKeys) == sharedconf.Refused
}

// whyBarred returns why a job's definition keeps a member from running it, or "".
func whyBarred(s *fsm.State, j fsm.Job, id string) string {
	switch {
	case j.Spec.Kind == fsm.JobAction && s.Members[id].Reader:
		return "is a reader: its node takes no transactions"
	case j.Spec.Member == "" && s.Members[id].Maintenance:
		return "is in maintenance"
	case j.Spec.HasProgram && j.Files[id] == "":
		return "does not have the job's file"
	case j.Spec.HasProgram && !j.HasFile(id):
		return "has another version of the job's file"
	case holdsLease(s, id) && !j.Spec.Holder:
		return "holds the lease, and the job does not have holder = true"
	}
	return ""
}

// whyUnable returns why a member cannot run a job now, or "".
func (l *planner) whyUnable(j fsm.Job, id string, needs uint32) string {
	switch report, why := l.peers[id].Report, whyBarred(l.state, j, id); {
	case l.unfitReason[id] != "":
		return l.unfitReason[id]
	case report.Leaving:
		return "is about to stop"
	case why != "":
		return why
	case report.LIB < needs:
		return fmt.Sprintf("block %d is not irreversible on its node yet", needs)
	}
	return ""
}

func holdsLease(s *fsm.State, id string) bool { return s.Lease.Open() && s.Lease.Holder == id }

// notHeardFrom reports whether a member's last report predates this leader's term. A member that died with the previous
// leader looks alive for another second.
func (l *planner) notHeardFrom(id string) bool { return l.peers[id].Seen.Before(l.since) }

// whyUnavailable returns why a member's manager cannot take an attempt, regardless of its node's state; "" if it can.
func (l *planner) whyUnavailable(id string) string {
	p := l.peers[id]
	silent := !p.Alive || l.at.Sub(p.Seen) > control.Fresh || l.notHeardFrom(id)
	otherProcess := p.Report.Incarnation != l.state.Members[id].Incarnation
	if silent || p.Report.Leaving || otherProcess {
		return id + " is not alive"
	}
	return ""
}

// limitBlocker returns the limit that keeps a job from getting another attempt, or "".
func (l *planner) limitBlocker(j fsm.Job) string {
	switch {
	case l.attempts >= fsm.MaxAttempts:
		return fmt.Sprintf("the limit of %d running attempts is reached", fsm.MaxAttempts)
	case j.Spec.Kind == fsm.JobAction && (j.Firing == nil || j.Firing.Tx == nil) && l.actions >= fsm.MaxTransactions:
		return fmt.Sprintf("the limit of %d actions in progress is reached", fsm.MaxTransactions)
	}
	return ""
}

// runningOn counts a job's running attempts on a member or worker.
func runningOn(j fsm.Job, name string) int {
	n := 0
	if j.Firing != nil {
		for _, p := range j.Firing.Pieces {
			if p.Attempt != nil && p.Attempt.On.Name() == name {
				n++
			}
		}
	}
	return n
}

// jobsInFairOrder returns the jobs, the least recently fired first, so that none starves at a limit.
func jobsInFairOrder(s *fsm.State) []fsm.Job {
	type turn struct {
		id   string
		last int64
	}
	turns := make([]turn, 0, len(s.Jobs))
	for id, j := range s.Jobs {
		turns = append(turns, turn{id, lastServed(j)})
	}
	slices.SortFunc(turns, func(a, b turn) int { return cmp.Or(cmp.Compare(a.last, b.last), cmp.Compare(a.id, b.id)) })
	jobs := make([]fsm.Job, len(turns))
	for i, t := range turns {
		jobs[i] = s.Jobs[t.id]
	}
	return jobs
}

// lastServed returns the time of a job's last recorded attempt. Firings skipped without an attempt do not count.
func lastServed(j fsm.Job) int64 {
	last := max(j.Succeeded, j.Swept)
	for _, r := range j.Results {
		if r.Attempts > 0 {
			last = max(last, r.Ended)
		}
	}
	if f := j.Firing; f != nil && f.Attempts > 0 {
		for _, p := range f.Pieces {
			last = max(last, p.Ended)
			if p.Attempt != nil {
				last = max(last, p.Attempt.Started)
			}
		}
	}
	return last
}
