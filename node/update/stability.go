package update

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"
	"time"

	"roundtable/cluster/health"
	"roundtable/internal/clock"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// A health check takes seconds, but a bad version or configuration may take minutes to crash. A member therefore
// watches its node after each change, and reports the result. The record is kept on disk, so that a restart cannot
// erase a crash.

// stabilityFile is stored in the configurations folder. It has no extension, because configs.prune deletes *.json
// there.
const stabilityFile = "stability"

const (
	// crashReportWindow is how long a crash is reported. Two host-caused exits within this time count as a crash.
	crashReportWindow = time.Hour
	// readyReportWindow is how long LastStableAt is reported after a node proves stable. A waiting operation derives its
	// deadline from that time.
	readyReportWindow = 5 * time.Minute
)

// runRecord records the node's runs. A setup is a version plus a configuration; its program is tracked separately.
type runRecord struct {
	Setup        string    `json:"setup"`              // the setup at the last start
	LastStable   string    `json:"proven"`             // the last setup that ran for upgrade.min_ready without a crash
	LastStableAt time.Time `json:"proven_at,omitzero"` // zero for the first setup, which counts as proven

	Program           program `json:"program,omitzero"`        // the program that Setup ran
	LastStableProgram program `json:"proven_program,omitzero"` // the program that LastStable ran
	ExePath           string  `json:"exe_path,omitempty"`      // executable of the last running nodeos

	// Tried is the last setup that signed a window of blocks, or was exempt from doing so. Untried is set while the
	// node runs a different setup.
	Tried        string  `json:"tried,omitempty"`
	TriedProgram program `json:"tried_program,omitzero"`
	Untried      bool    `json:"untried,omitempty"`

	// The remaining fields describe Setup.
	Began        time.Time `json:"began,omitzero"`
	NewProgramAt time.Time `json:"new_program_at,omitzero"` // equals Began if only the program changed
	Ended        time.Time `json:"ended,omitzero"`          // the last unrequested exit
	Crashed      time.Time `json:"crashed,omitzero"`
	Exit         string    `json:"exit,omitempty"`   // exit status of that crash
	Passed       bool      `json:"passed,omitempty"` // Setup has been proven at least once
}

func (r *runRecord) isStable() bool {
	return r.LastStable == r.Setup && !r.Program.differsFrom(r.LastStableProgram)
}

// start records the setup of a node that is being started, or taken over while running. It is called again when more is
// known about the program.
func (r *runRecord) start(setup string, p program, now time.Time) {
	switch {
	case r.Setup == "":
		r.Setup = setup
		r.LastStable = setup
	case r.Setup != setup || p.differsFrom(r.Program):
		next := runRecord{
			Setup: setup, LastStable: r.LastStable, LastStableProgram: r.LastStableProgram, Tried: r.Tried, TriedProgram: r.TriedProgram,
			Began: now, ExePath: r.ExePath,
		}
		if !r.Untried {
			next.Tried = r.Setup
			next.TriedProgram = r.Program
		}
		if r.Setup == setup {
			next.NewProgramAt = now
			p.File = cmp.Or(p.File, r.Program.File)
		}
		next.Untried = setup != next.Tried || p.differsFrom(next.TriedProgram)
		if !next.Untried {
			p = p.mergedWith(next.TriedProgram)
		}
		*r = next
	}
	r.Program = p.mergedWith(r.Program)
	if r.isStable() {
		r.LastStableProgram = r.Program.mergedWith(r.LastStableProgram)
	}
}

// end records an unrequested exit. A single kill is not blamed on the setup, but repeated kills are, such as those by
// the OOM killer.
func (r *runRecord) end(exit node.Exit) {
	if !exit.External() || exit.At.Sub(r.Ended) < crashReportWindow {
		exit.Detail = "" // keep reports small
		r.Crashed, r.Exit = exit.At, exit.String()
		if r.isStable() {
			r.LastStable = ""
			r.Passed = true
		}
	}
	r.Ended, r.Untried = exit.At, r.Untried || !r.isStable()
}

// report returns the record's summary. readyAt is when the running node will count as proven, or zero if it is not
// running.
func (r *runRecord) report(readyAt, now time.Time) (s health.Stability) {
	s.NotYetStable = !r.isStable()
	if s.NotYetStable && !readyAt.IsZero() {
		s.ReadyAt = readyAt.UnixMilli()
	} else if !s.NotYetStable && now.Sub(r.LastStableAt) < readyReportWindow {
		s.ReadyAt = r.LastStableAt.UnixMilli()
	}
	if !r.Crashed.IsZero() && (s.NotYetStable || now.Sub(r.Crashed) < crashReportWindow) {
		s.CrashedAt = r.Crashed.UnixMilli()
		s.Exit = r.Exit
		s.Early = !r.Passed
		s.ChangedAt = max(r.Began.UnixMilli(), 0)
	}
	if now.Sub(r.Ended) < crashReportWindow {
		s.EndedAt = r.Ended.UnixMilli()
	}
	s.Untried = r.Untried
	if !r.NewProgramAt.IsZero() {
		s.Program = r.Program.tag()
	}
	return s
}

type stability struct {
	mu      sync.Mutex
	record  runRecord
	crashes int // the node.Status.Crashes already counted
	report  health.Stability

	saved runRecord // used only by watchStability
}

func (s *stability) exePath() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.record.ExePath
}

func (u *Updater) stabilityPath() string { return filepath.Join(u.configs.dir, stabilityFile) }

// loadStability reads the record left by an earlier process. If it is unreadable, the node is unproven again.
func (u *Updater) loadStability() {
	s := &u.stability
	record, _, err := durable.Load[runRecord](u.stabilityPath())
	if err != nil {
		u.Log.Warn("cannot read the record of the node's crashes", logkey.Err, err)
		record = runRecord{Setup: "unknown"}
	}
	s.record = record
	s.saved = record
	s.report = record.report(time.Time{}, u.Now())
}

// Stability returns how the node has performed with its version and configuration. It does not block.
func (u *Updater) Stability() health.Stability {
	u.stability.mu.Lock()
	defer u.stability.mu.Unlock()
	return u.stability.report
}

// NewProgramAt returns when the node first started after its binary was replaced; zero if something else changed last.
func (u *Updater) NewProgramAt() time.Time { return u.observeRun().NewProgramAt }

func (u *Updater) observeStart(p program) {
	view := u.View()
	s := &u.stability
	s.mu.Lock()
	defer s.mu.Unlock()
	s.countCrashes(u.nodeStatus())
	s.record.start(view.StartedTag+" "+view.Config, p, u.Now())
	s.report = s.record.report(time.Time{}, u.Now())
}

func (u *Updater) nodeStatus() node.Status {
	if u.Node.Supervisor == nil {
		return node.Status{}
	}
	return u.Node.Supervisor.Status()
}

func (s *stability) countCrashes(st node.Status) {
	for ; s.crashes < st.Crashes; s.crashes++ {
		s.record.end(*st.LastCrash)
	}
}

// observeRun updates and returns the record.
func (u *Updater) observeRun() runRecord {
	before := u.nodeStatus()
	running, next := u.programs(before) // reads files, so it must not hold the lock
	exePath := commandOf(before.PID)
	s := &u.stability
	r := &u.stability.record
	s.mu.Lock()
	defer s.mu.Unlock()
	st := u.nodeStatus()
	s.countCrashes(st)
	if st.State != node.StateRunning || st.PID != before.PID {
		s.report = r.report(time.Time{}, u.Now())
		return *r
	}
	if r.Program.File == "" && next.Exe == "" { // started by an older manager, with no sign of a replacement
		running.File = next.File
	}
	r.start(r.Setup, running, u.Now())
	r.ExePath = cmp.Or(exePath, r.ExePath)
	view, _ := u.Node.Monitor.View()
	minReady := u.Config().MinReady(view.DB.Used)
	readyAt := st.Since.Add(minReady)
	if !r.isStable() && !u.Now().Before(readyAt) {
		r.LastStable = r.Setup
		r.LastStableProgram = r.Program
		r.LastStableAt = u.Now()
	}
	u.recordProduction(r, st.Since, minReady == 0)
	s.report = r.report(readyAt, u.Now())
	s.report.Replaced = next.differsFrom(r.Program)
	if s.report.Replaced {
		s.report.Program = r.Program.tag()
	}
	u.reportCheck(&s.report, next)
	return *r
}

// recordProduction records whether the node has signed a window since it started. A failover resets this, unless the
// node is already proven.
func (u *Updater) recordProduction(r *runRecord, started time.Time, waived bool) {
	s, known := u.State()
	if (!r.Untried && r.isStable()) || (!known && !waived) {
		return
	}
	passed := waived || health.TrialPassed(s, u.Config().Manager.ID, started.UnixMilli())
	if passed && r.Untried {
		r.LastStableAt = u.Now()
	}
	r.Untried = !passed
}

// watchStability monitors the node and saves the record until ctx ends.
func (u *Updater) watchStability(ctx context.Context) {
	failed := false
	for u.Node.Supervisor != nil && ctx.Err() == nil {
		_, changed := u.Node.Supervisor.Watch()
		if record := u.observeRun(); record != u.stability.saved {
			err := durable.Save(u.stabilityPath(), record)
			if err == nil {
				u.stability.saved = record
			} else if !failed {
				u.Log.Warn("cannot save the record of the node's crashes", logkey.Err, err)
			}
			failed = err != nil
		}
		select {
		case <-changed:
		case <-time.After(clock.NextTick(time.Second)):
		case <-ctx.Done():
		}
	}
}

// crashedSince reports whether the node has crashed with its current setup since the given time.
func (u *Updater) crashedSince(at time.Time) bool { return u.observeRun().Crashed.After(at) }

// blameCrash wraps a start or health check error in a crashError if the node has crashed since it was last changed.
func (u *Updater) blameCrash(err error) error {
	if err != nil && u.crashedSince(u.restartedAt.Load()) {
		return crashError{err}
	}
	return err
}

type crashError struct{ error }

// Crashed makes the step fail with fsm.CauseCrashed.
func (crashError) Crashed() bool   { return true }
func (e crashError) Unwrap() error { return e.error }
