// Package command runs job programs without a shell, at the lowest priority, within limits, and isolated from the
// manager's keys and sockets.
//
// The manager re-executes itself as a launcher (launcher.go). The launcher forks a child that confines itself
// (confine.go) and then execs the job's program. The launcher stays outside the confinement, adopts every orphan, and
// kills them all when the program exits or the manager dies or freezes.
package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/jobs/runner"
	"roundtable/jobs/spec"
)

// Config configures an Executor.
type Config struct {
	Lookup func(id string) (spec.Job, bool) // this member's job files
	Guard  func() Guard                     // called before each attempt
	Temp   string                           // holds the attempts' temp folders; emptied before first use
	// Check rejects a program that is unsafe to run. It may be nil.
	Check func(program string) error
}

// Executor runs commands. It implements runner.Executor.
type Executor struct {
	cfg   Config
	clean sync.Once
}

// New returns an executor.
func New(cfg Config) *Executor { return &Executor{cfg: cfg} }

// ErrChanged means that this member's copy of the job file is not the cluster's current version, so the attempt must be
// retried.
var ErrChanged = errors.New("the job's file has changed on this member")

// Execute runs a job's program, or its `remove` program, and forwards the JSON reports that it prints.
func (e *Executor) Execute(ctx context.Context, a runner.Attempt) runner.Result {
	reports := &reports{attempt: a}
	stdout := reports.line
	if job, _ := e.cfg.Lookup(a.Job.Spec.ID); job.Command != nil && job.Command.NoReports {
		stdout = ignoreLine
	}
	err := e.run(ctx, a, stdout)
	if errors.Is(err, ErrChanged) {
		return runner.Result{End: fsm.EndLater, Text: err.Error()}
	}
	return reports.finalResult(err)
}

// Data runs the program that supplies an action's data, and returns its stdout.
func (e *Executor) Data(ctx context.Context, a runner.Attempt) (private.Output, error) {
	var data []byte
	err := e.run(ctx, a, func(line []byte, truncated bool) error {
		data = append(append(data, line...), '\n')
		if truncated || len(data) > maxLineBytes {
			return fmt.Errorf("the command printed more than %d KiB as the action's data", maxLineBytes>>10)
		}
		return nil
	})
	return private.NewOutput(string(data)), err
}

// run runs the attempt's program to completion. It stops the program if the stdout callback fails.
func (e *Executor) run(ctx context.Context, a runner.Attempt, stdout func(line []byte, truncated bool) error) error {
	job, ok := e.cfg.Lookup(a.Job.Spec.ID)
	if !ok || job.Command == nil || a.Job.File == nil || job.Digest != a.Job.File.Digest {
		return ErrChanged
	}
	if err := awaitShares(ctx, *job.Command, a); err != nil {
		return err
	}
	e.clean.Do(func() { removeTree(e.cfg.Temp) }) // leftovers of a killed manager
	temp := filepath.Join(e.cfg.Temp, strconv.FormatUint(a.Work.Attempt, 10))
	if err := os.MkdirAll(temp, 0o700); err != nil {
		return fmt.Errorf("cannot create the command's temporary folder: %w", err)
	}
	defer removeTree(temp)
	args := job.Command.Run
	if a.Work.Remove != nil {
		args = job.Command.Remove
	}
	p, err := e.plan(*job.Command, args, a.Dir, temp)
	if err != nil {
		return err
	}
	request, err := json.Marshal(a.Work)
	if err != nil {
		return err
	}
	return launch(ctx, p, append(request, '\n'), newOutput(a.Log, job.Command.Output, stdout), a.Until)
}

// removeTree deletes a folder, even if a command left read-only folders in it.
func removeTree(dir string) {
	if os.RemoveAll(dir) == nil {
		return
	}
	_ = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	_ = os.RemoveAll(dir) // the next manager tries again
}
