package spec

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/internal/redact"
	"roundtable/jobs/schedule"
)

// maxBackoffScans limits the backoff after failed proposals, in scans.
const maxBackoffScans = 10

// syncRound is one comparison of the folder with the state.
type syncRound struct {
	*Files
	faults []fsm.FileFault
	err    error // the first proposal error; nothing is proposed after it
}

// syncToCluster proposes whatever is missing from the cluster state, and returns how many scans to wait before the next
// call.
func (f *Files) syncToCluster(ctx context.Context) int {
	r := syncRound{Files: f}
	if f.folderScans >= scansToReject {
		r.faults = append(r.faults, f.folderErr.fault())
	}
	for _, name := range slices.Sorted(maps.Keys(f.seen)) {
		if fault := f.seen[name].fault; fault != nil {
			r.faults = append(r.faults, fault.fault())
		}
	}
	if f.hasCaughtUp(f.state()) {
		r.withdrawFiles(ctx)
		for _, id := range slices.Sorted(maps.Keys(f.usable)) {
			r.putJob(ctx, f.usable[id])
		}
		r.putHost(ctx)
	}
	f.logFaults(r.faults)
	if r.err == nil || ctx.Err() != nil {
		f.failures = 0
		return 1
	}
	f.failures++
	if f.failures == scansToReject {
		f.cfg.Log.Warn("job files have not reached the cluster yet", logkey.Err, r.err)
	}
	return min(f.failures, maxBackoffScans)
}

func (f *Files) state() *fsm.State {
	state, _ := f.cfg.Cluster.View()
	return state
}

// hasCaughtUp reports whether the state lists this process as the member.
func (f *Files) hasCaughtUp(state *fsm.State) bool {
	self, member := state.Members[f.cfg.Member]
	return member && self.Incarnation == f.cfg.Incarnation
}

func (r *syncRound) propose(ctx context.Context, cmd fsm.Command) {
	if r.err == nil {
		_, r.err = r.cfg.Cluster.Propose(ctx, cmd, "")
	}
}

// withdrawFiles removes from the state the files that this member can no longer run.
func (r *syncRound) withdrawFiles(ctx context.Context) {
	jobs := r.state().Jobs
	for _, id := range slices.Sorted(maps.Keys(jobs)) {
		_, listed := jobs[id].Files[r.cfg.Member]
		if _, usable := r.usable[id]; listed && !usable {
			r.propose(ctx, fsm.WithdrawJobFile{ID: id})
		}
	}
}

// putJob proposes a file that the state does not list, or that should replace the current version. An older version is
// proposed only once, so that the job does not flip-flop between members' different files. The older version stays
// unused even if the newer one disappears.
func (r *syncRound) putJob(ctx context.Context, v version) {
	id := v.job.Spec.ID
	state := r.state()
	job := state.Jobs[id]
	listed, touched := job.Files[r.cfg.Member], r.wasTouched(job, v)
	if listed == v.job.Digest {
		r.mu.Lock()
		r.listed[id] = v.job
		r.mu.Unlock()
		outdated := job.File != nil && !touched && (v.isFromTheFuture(state) || v.modified.UnixMilli() <= job.File.Modified)
		lacksProgram := job.HasFile(r.cfg.Member) && job.Program == "" && r.storableProgram(state, v) != ""
		if (job.HasFile(r.cfg.Member) || outdated) && !lacksProgram {
			return
		}
	}
	put, problem := r.prepare(state, v)
	if !touched && r.reinstatesOld(job, v) {
		problem = &Error{
			File: id + extension, Cause: errSuperseded.Error(), rule: errSuperseded,
			Hint: "put the newer file back, or touch this one to use it",
		}
	}
	if problem == nil {
		expired := schedule.KeepWarning(state, put, r.cfg.Member, time.Now())
		r.propose(ctx, put)
		if r.err == nil && expired != "" {
			r.cfg.Log.Warn("a job file expires items", "job", id, logkey.Reason, expired)
		}
		return
	}
	if s := r.seen[id+extension]; s.scans >= scansToReject { // ignore brief refusals, as during a run or node startup
		if s.refusal == nil || !errors.Is(problem, s.refusal.rule) { // compare rules, as the text may vary
			s.refusal = problem
		}
		r.faults = append(r.faults, s.refusal.fault())
	}
	if listed != "" && r.listed[id].Digest != listed { // the file changed while the manager was down
		r.propose(ctx, fsm.WithdrawJobFile{ID: id})
	}
}

// isFromTheFuture reports whether a clock that was ahead has dated the file. Such a file is the newest when it is first
// offered, but never wins back against a later change.
//
// This member's clock may be the one that is ahead, so the leader's last confirmation is asked too. Otherwise two such
// members would each write their time back whenever the leader has corrected the other's.
func (v version) isFromTheFuture(state *fsm.State) bool {
	confirmed := state.Continuity.At
	aheadOfLeader := confirmed != 0 && v.modified.Sub(time.UnixMilli(confirmed)) > control.ChainTimeTolerance
	return v.undated || aheadOfLeader || time.Until(v.modified) > control.ChainTimeTolerance
}

var errSuperseded = errors.New("it is older than the version that was last in effect")

// reinstatesOld reports whether proposing a file would reinstate an older version, as when a host returns after the
// newer file was lost. A file that replaces the newer one while the manager is running is assumed to be intentional.
func (r *syncRound) reinstatesOld(job fsm.Job, v version) bool {
	if job.File == nil || v.job.Digest == job.File.Digest || r.listed[job.Spec.ID].Digest == job.File.Digest {
		return false
	}
	older := v.modified.UnixMilli() < job.File.Modified
	return older && (job.Orphaned() || job.HasFile(r.cfg.Member))
}

// wasTouched reports whether a file was modified after all members lost the job's current version. Such a file counts
// as the newest version, even if a wrong clock gave the lost version a future timestamp.
func (r *syncRound) wasTouched(job fsm.Job, v version) bool {
	before, seen := r.mtimes[v.job.Spec.ID]
	if !seen || !job.Orphaned() {
		r.mtimes[v.job.Spec.ID] = v.modified
		return false
	}
	return v.modified.After(before)
}

// storableProgram returns fsm.PutJob.Program for a file; "" until the cluster can store it.
func (r *syncRound) storableProgram(state *fsm.State, v version) string {
	program := v.job.programDigest(r.cfg.Dir)
	if state.CheckAllCanDecode(fsm.PutJob{Program: program}) != nil {
		return ""
	}
	return program
}

// errDropsSettings refuses a file that takes the name of a job from the API, since nobody can be asked for consent.
var errDropsSettings = errors.New("it would drop settings of the job of that name, which came from job add")

// prepare builds a PutJob and dry-runs it locally, so that a rejected entry is not appended to the log every second.
func (r *syncRound) prepare(state *fsm.State, v version) (fsm.PutJob, *Error) {
	spec := v.job.Spec
	put := fsm.PutJob{Spec: spec, File: &fsm.JobFile{Digest: v.job.Digest, Modified: v.modified.UnixMilli()}}
	if old, ok := state.Jobs[spec.ID]; ok && old.File == nil && len(Difference(old.Spec, spec).Dropped) > 0 {
		return put, &Error{
			File: spec.ID + extension, Cause: errDropsSettings.Error(), rule: errDropsSettings,
			Hint: "rename the file, give it the settings that roundtable job show lists, or remove that job",
		}
	}
	stored := state.Jobs[spec.ID].Spec
	keepsSchedule := stored.When.Cron == spec.When.Cron && stored.Jitter == spec.Jitter
	if v.job.Flaw != nil && !keepsSchedule {
		return put, v.job.Flaw
	}
	put.Program = r.storableProgram(state, v)
	var dueErr error
	put.Due, dueErr = r.cfg.FirstDue(spec) // not needed if the schedule is unchanged
	entry := fsm.Entry{Index: state.Index + 1, At: time.Now().UnixMilli(), By: r.cfg.Member, Command: put}
	_, result := state.Apply(entry)
	var refusal *fsm.Refusal
	switch {
	case !errors.As(result.Err, &refusal):
		return put, nil
	case dueErr != nil && errors.Is(refusal, fsm.ErrJob):
		cause := "the time of its first run is unknown: " + dueErr.Error()
		return put, &Error{File: spec.ID + extension, Cause: cause, rule: dueErr}
	}
	return put, &Error{File: spec.ID + extension, Cause: refusal.Message, Hint: refusal.Hint, rule: refusal}
}

// putHost reports this member's rejected files. It adds no log entry in a cluster that does not use jobs.
func (r *syncRound) putHost(ctx context.Context) {
	state := r.state()
	stored, known := state.JobHosts[r.cfg.Member]
	if len(r.faults) == 0 && len(stored.Faults) == 0 && len(state.Jobs) == 0 {
		return
	}
	slices.SortStableFunc(r.faults, func(a, b fsm.FileFault) int { return strings.Compare(a.File, b.File) })
	for i, fault := range r.faults {
		r.faults[i] = redact.Fields(fault)
	}
	host := fsm.JobHost{Faults: r.faults, Unconfined: r.cfg.Unconfined()}.Clipped()
	if more := len(r.faults) - len(host.Faults); more > 0 { // the state has room for only a few
		last := &host.Faults[len(host.Faults)-1]
		last.Problem = fmt.Sprintf("(and %d more, see: roundtable logs %s) %s", more, r.cfg.Member, last.Problem)
		host = host.Clipped()
	}
	if !known || host.Unconfined != stored.Unconfined || !slices.Equal(host.Faults, stored.Faults) {
		r.propose(ctx, fsm.PutJobHost{Host: host})
	}
}

// logFaults logs only new faults.
func (f *Files) logFaults(faults []fsm.FileFault) {
	current := make(map[fsm.FileFault]bool, len(faults))
	for _, fault := range faults {
		current[fault] = true
		if !f.logged[fault] {
			f.cfg.Log.Error("job file refused", "file", fault.File, logkey.Reason, fault.Problem)
		}
	}
	f.logged = current
}
