package nodeupdate

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"roundtable/clock"
	"roundtable/cluster/health"
	"roundtable/durable"
	"roundtable/logkey"
	"roundtable/node"
)

// A health check takes seconds, and a bad version or configuration may crash only after minutes. So a member watches its
// node after each change, and reports the result. The record is on disk: no restart erases a crash.

// stabilityFile is in the folder of the configurations. It has no extension, because releases prune *.json there.
const stabilityFile = "stability"

const (
	// crashMemory is how long a crash is reported, and how close two ends by the host must be to count as one.
	crashMemory = time.Hour
	// readyMemory is how long the end of a node's proof is reported. An operation that waited for it plans from then.
	readyMemory = 5 * time.Minute
)

// runRecord is what is known of the node's runs. A setup is a version with a configuration.
type runRecord struct {
	Setup    string    `json:"setup"`              // of the last start
	Proven   string    `json:"proven"`             // the last setup that ran for upgrade.min_ready without a crash
	ProvenAt time.Time `json:"proven_at,omitzero"` // zero for the first setup, which has nothing to prove

	// Of Setup:
	Ended   time.Time `json:"ended,omitzero"` // the last exit that nobody asked for
	Crashed time.Time `json:"crashed,omitzero"`
	Exit    string    `json:"exit,omitempty"`   // of that crash
	Passed  bool      `json:"passed,omitempty"` // it was proven once
}

// start notes the setup of a node that starts, or is adopted.
func (r *runRecord) start(setup string) {
	switch {
	case r.Setup == "":
		r.Setup, r.Proven = setup, setup
	case r.Setup != setup:
		*r = runRecord{Setup: setup, Proven: r.Proven}
	}
}

// end notes an exit that nobody asked for. One kill says nothing about the setup, but a lack of memory repeats it.
func (r *runRecord) end(exit node.Exit) {
	if !exit.External() || exit.At.Sub(r.Ended) < crashMemory {
		exit.Detail = "" // reports are small
		r.Crashed, r.Exit = exit.At, exit.String()
		if r.Proven == r.Setup {
			r.Proven, r.Passed = "", true
		}
	}
	r.Ended = exit.At
}

// report returns the record's summary. readyAt is when the running node has proved itself; zero if it is not running.
func (r *runRecord) report(readyAt, now time.Time) (s health.Stability) {
	if s.Unproven = r.Proven != r.Setup; s.Unproven && !readyAt.IsZero() {
		s.ReadyAt = readyAt.UnixMilli()
	} else if !s.Unproven && now.Sub(r.ProvenAt) < readyMemory {
		s.ReadyAt = r.ProvenAt.UnixMilli()
	}
	if !r.Crashed.IsZero() && (s.Unproven || now.Sub(r.Crashed) < crashMemory) {
		s.CrashedAt, s.Exit, s.Early = r.Crashed.UnixMilli(), r.Exit, !r.Passed
	}
	return s
}

// stability keeps the runRecord.
type stability struct {
	mu      sync.Mutex
	record  runRecord
	crashes int // node.Status.Crashes that it includes
	report  health.Stability

	saved runRecord // only for watchStability
}

func (u *Updater) stabilityPath() string { return filepath.Join(u.configs.dir, stabilityFile) }

// loadStability reads the record of an earlier process. If that is unreadable, the node has to prove itself again.
func (u *Updater) loadStability() {
	s := &u.stability
	text, err := os.ReadFile(u.stabilityPath())
	if err == nil {
		err = json.Unmarshal(text, &s.record)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		u.Log.Warn("cannot read the record of the node's crashes", logkey.Err, err)
		s.record = runRecord{Setup: "unknown"}
	}
	s.saved, s.report = s.record, s.record.report(time.Time{}, u.Now())
}

// Stability returns how the node has fared with its version and configuration. It does not block.
func (u *Updater) Stability() health.Stability {
	u.stability.mu.Lock()
	defer u.stability.mu.Unlock()
	return u.stability.report
}

// observeStart notes the version and the configuration of a node that starts now, or is adopted.
func (u *Updater) observeStart() {
	view := u.View()
	u.observeRun(view.Runs + " " + view.Config)
}

// observeRun brings the record up to date, and returns it. setup is that of a node which starts now; "" if none does.
func (u *Updater) observeRun(setup string) runRecord {
	s := &u.stability
	s.mu.Lock()
	defer s.mu.Unlock()
	var st node.Status
	if u.Node.Supervisor != nil {
		st = u.Node.Supervisor.Status()
	}
	for ; s.crashes < st.Crashes; s.crashes++ {
		s.record.end(*st.LastCrash)
	}
	if setup != "" {
		s.record.start(setup)
	}
	var readyAt time.Time
	if st.State == node.StateRunning && s.record.Proven != s.record.Setup {
		view, _ := u.Node.Monitor.View()
		if readyAt = st.Since.Add(u.Config().MinReady(view.DB.Used)); !u.Now().Before(readyAt) {
			s.record.Proven, s.record.ProvenAt = s.record.Setup, u.Now()
		}
	}
	s.report = s.record.report(readyAt, u.Now())
	return s.record
}

// watchStability follows the node and saves the record until ctx ends.
func (u *Updater) watchStability(ctx context.Context) {
	failed := false
	for u.Node.Supervisor != nil && ctx.Err() == nil {
		_, changed := u.Node.Supervisor.Watch()
		if record := u.observeRun(""); record != u.stability.saved {
			text, _ := json.Marshal(record) // cannot fail
			err := durable.Write(u.stabilityPath(), append(text, '\n'))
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

// crashedSince reports whether the node has crashed with its present setup after a time.
func (u *Updater) crashedSince(at time.Time) bool { return u.observeRun("").Crashed.After(at) }

// blameCrash marks the error of a start or a health check if the node has crashed since it was last changed.
func (u *Updater) blameCrash(err error) error {
	if err != nil && u.crashedSince(u.restartedAt.Load()) {
		return crashError{err}
	}
	return err
}

// crashError is the error of a node that has crashed.
type crashError struct{ error }

// Crashed makes the step fail with fsm.CauseCrashed.
func (crashError) Crashed() bool   { return true }
func (e crashError) Unwrap() error { return e.error }
