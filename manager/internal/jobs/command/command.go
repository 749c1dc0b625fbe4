// Package command runs the programs of jobs: without a shell, at the lowest priority, within limits, and kept from the
// manager's keys and sockets.
//
// The manager starts a launcher (launcher.go), which is this program again. The launcher starts one more copy, which
// confines itself (confine.go) and then becomes the job's program. The launcher stays outside the confinement, adopts
// every orphan, and kills them all when the program ends or the manager dies or freezes.
package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"roundtable/fsm"
	"roundtable/manager/internal/jobs/runner"
	"roundtable/manager/internal/jobs/spec"
)

const (
	defaultMemory = 1 << 30
	defaultOutput = 16 << 20
	defaultPath   = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)

// Config configures an Executor.
type Config struct {
	Lookup func(id string) (spec.Job, bool) // this member's job files
	Guard  func() Guard                     // is asked before each attempt
	Temp   string                           // has the attempts' temporary folders; emptied before the first one
	// Check refuses a program that is not safe to run; nil: none is refused.
	Check func(program string) error
}

// Executor runs commands. It implements runner.Executor.
type Executor struct {
	cfg   Config
	clean sync.Once
}

// New returns an executor.
func New(cfg Config) *Executor { return &Executor{cfg: cfg} }

// ErrChanged means that this member's file is not the version in force, so that the attempt must be repeated.
var ErrChanged = errors.New("the job's file has changed on this member")

// Execute runs a job's program, or its program for removals, and passes on its reports.
func (e *Executor) Execute(ctx context.Context, a runner.Attempt) runner.Result {
	reports := &reports{pass: a.Report}
	switch err := e.run(ctx, a, reports.line); {
	case errors.Is(err, ErrChanged):
		return runner.Result{End: fsm.EndLater, Text: err.Error()}
	case err != nil && reports.result.End == fsm.EndError:
		return runner.Failed(fmt.Errorf("%s; %w", reports.result.Text, err))
	case err != nil:
		return runner.Failed(err)
	}
	reports.result.End = cmp.Or(reports.result.End, fsm.EndFinal)
	return reports.result
}

// Data runs the program of an action job, and returns the JSON object that it printed.
func (e *Executor) Data(ctx context.Context, a runner.Attempt) ([]byte, error) {
	var data []byte
	err := e.run(ctx, a, func(line []byte, cut bool) error {
		if data = append(append(data, line...), '\n'); cut || len(data) > maxLine {
			return fmt.Errorf("the command printed more than %d KiB as the action's data", maxLine>>10)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if data = bytes.TrimSpace(data); !bytes.HasPrefix(data, []byte("{")) || !json.Valid(data) {
		return nil, errors.New("the command must print the action's data as one JSON object, and the rest on stderr")
	}
	return data, nil
}

// run runs the attempt's program to its end. It stops the program if stdout returns an error for a line.
func (e *Executor) run(ctx context.Context, a runner.Attempt, stdout func(line []byte, cut bool) error) error {
	job, ok := e.cfg.Lookup(a.Job.Spec.ID)
	if !ok || job.Command == nil || a.Job.File == nil || job.Digest != a.Job.File.Digest {
		return ErrChanged
	}
	e.clean.Do(func() { removeTree(e.cfg.Temp) }) // what a killed manager left
	temp := filepath.Join(e.cfg.Temp, strconv.FormatUint(a.Work.Attempt, 10))
	if err := os.MkdirAll(temp, 0o700); err != nil {
		return fmt.Errorf("cannot create the command's temporary folder: %w", err)
	}
	defer removeTree(temp)
	p, err := e.plan(*job.Command, a, temp)
	if err != nil {
		return err
	}
	request, err := json.Marshal(a.Work)
	if err != nil {
		return err
	}
	out := newOutput(a.Log, cmp.Or(job.Command.Output, defaultOutput), stdout)
	out.env = job.Command.Env
	return launch(ctx, p, append(request, '\n'), out, a.Until)
}

// plan decides what the launcher runs, and with which rights.
func (e *Executor) plan(c spec.Command, a runner.Attempt, temp string) (plan, error) {
	p := plan{Args: c.Run, Dir: a.Dir, Memory: cmp.Or(c.Memory, defaultMemory)}
	if a.Work.Remove != nil {
		p.Args = c.Remove
	}
	if len(p.Args) == 0 {
		return p, errors.New("the job's file has no program for this; set remove in [command]")
	}
	env := map[string]string{"PATH": defaultPath, "HOME": a.Dir, "TMPDIR": temp, "LANG": "C.UTF-8"}
	maps.Copy(env, c.Env)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		p.Env = append(p.Env, name+"="+env[name])
	}
	var err error
	if p.Program, err = findProgram(p.Args[0], env["PATH"]); err != nil {
		return p, err
	}
	if e.cfg.Check != nil {
		if err := e.cfg.Check(p.Program); err != nil {
			return p, err
		}
	}
	p.Rules, err = e.cfg.Guard().rules(p, c, temp)
	return p, err
}

// findProgram looks for a bare name in the command's own PATH, not in the manager's.
func findProgram(name, path string) (string, error) {
	if filepath.IsAbs(name) {
		if _, err := os.Stat(name); err != nil {
			return "", fmt.Errorf("cannot run the program: %w", err)
		}
		return name, nil
	}
	for _, dir := range filepath.SplitList(path) {
		file := filepath.Join(dir, name)
		if info, err := os.Stat(file); err == nil && filepath.IsAbs(file) && !info.IsDir() && info.Mode()&0o111 != 0 {
			return file, nil
		}
	}
	return "", fmt.Errorf("there is no program %q in %s; give its full path, or ./%s for one in the jobs folder",
		name, path, name)
}

// removeTree deletes a folder, also if a command has left read-only folders in it.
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
