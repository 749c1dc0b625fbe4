package manager

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/cluster"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/internal/stuck"
	"roundtable/jobs"
	"roundtable/jobs/action"
	"roundtable/jobs/command"
	"roundtable/jobs/spec"
	"roundtable/manager/lastresort"
	"roundtable/node/nodeapi"
)

// The functions in this file run a manager's checks from another process. They are read-only.

// IsRunning reports whether a manager is running in the home directory. On error from the lock file it returns false: a home
// without one has no manager, and a user who may not open it cannot stop one.
func IsRunning(ctx context.Context, c *config.Config) bool {
	if conn, err := new(net.Dialer).DialContext(ctx, "unix", c.APISocket()); err == nil {
		conn.Close()
		return true
	}
	f, err := fsutil.OpenLockFile(filepath.Join(c.Manager.Home, homeLock), os.O_RDONLY, 0) // it may be starting or stopping
	if err != nil {
		return false
	}
	defer f.Close()
	return f.TryLock(fsutil.Exclusive) != nil
}

// CheckRaftFolder returns an error if a manager could not resume, create or join a cluster. No manager may be running
// in the home.
func CheckRaftFolder(c *config.Config) error {
	createsCluster, err := mayCreateCluster(c.Manager.Home)
	if err != nil {
		return err
	}
	dir := c.RaftDir()
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // MayStart would create the folder
		if dir, err = os.MkdirTemp("", "roundtable-raft-"); err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }() // it holds only an empty log
	}
	return cluster.MayStart(dir, createsCluster, c.Manager.Join)
}

// Verdict is the result of checking a job or [last_resort]. It passes if Problem, Warning and Unchecked are empty.
type Verdict struct {
	Subject   string // the job, or its file name if the file was rejected
	Passed    string // what was verified
	Problem   string
	Warning   string
	Hint      string
	Unchecked string // why the check is incomplete
}

func (v *Verdict) setError(err error) {
	problem, known := errors.AsType[*action.Problem](err)
	switch {
	case known:
		v.Problem = problem.Text
		v.Hint = problem.Hint
	case errors.Is(err, action.ErrRefusedNow):
		v.Warning = err.Error()
		v.Hint = `correct its data, or list the refusal under not_yet if it only means "too early"`
	case errors.Is(err, action.ErrUnchecked):
		v.Unchecked = err.Error()
	case err != nil:
		v.Problem = err.Error()
	}
}

// CheckJobs checks a home's job files, plus the jobs that were added through the API and have no file. If api is nil,
// actions are not checked. No signature is sent to the chain API.
func CheckJobs(ctx context.Context, c *config.Config, api *nodeapi.Client, blockKeys []string, added []fsm.JobSpec) []Verdict {
	files, refused := spec.Read(c.Jobs.Dir)
	var all []Verdict
	for _, file := range refused {
		all = append(all, Verdict{Subject: file.File, Problem: file.Message(), Hint: file.Hint})
	}
	specs := slices.Clone(added)
	for _, job := range files {
		specs = append(specs, job.Spec)
	}
	for _, job := range added {
		files = append(files, spec.Job{Spec: job})
	}
	sender := action.New(action.Config{Node: api, Dir: c.Jobs.Dir, BlockKeys: func() []string { return blockKeys }})
	sendsActions := c.HasNode() && !c.Manager.Reader
	for _, job := range runnableHere(c, files) {
		v := Verdict{Subject: job.Spec.ID, Passed: "its definition is valid"}
		if job.Command != nil {
			v = v.withCommandChecked(ctx, c, job, specs)
		}
		switch {
		case job.Spec.Kind != fsm.JobAction || !sendsActions || v.Problem != "":
		case api == nil:
			v.Unchecked = "its key and permission can only be checked against the chain"
		default:
			v.Passed = "its key may send " + actionsText(job.Spec)
			v.setError(sender.Check(ctx, job.Spec))
		}
		all = append(all, v)
		if flaw := job.Flaw; flaw != nil {
			warning := flaw.Message() + "; the file is refused unless the job already has this schedule"
			all = append(all, Verdict{Subject: flaw.File, Warning: warning, Hint: flaw.Hint})
		}
	}
	return all
}

func runnableHere(c *config.Config, all []spec.Job) []spec.Job {
	return slices.DeleteFunc(all, func(j spec.Job) bool { return j.Spec.Member != "" && j.Spec.Member != c.Manager.ID })
}

func actionsText(job fsm.JobSpec) string {
	var descriptions []string
	for _, a := range job.Actions() {
		var levels []string
		for _, s := range a.Signers() {
			levels = append(levels, s.Actor+"@"+s.Permission)
		}
		descriptions = append(descriptions, a.Account+"::"+a.Name+" as "+strings.Join(levels, " and "))
	}
	return strings.Join(descriptions, ", ")
}

// JobPaths returns the paths that a home's job files need to read and write.
func JobPaths(c *config.Config) (reads, writes []string) {
	files, _ := spec.Read(c.Jobs.Dir) // CheckJobs reports rejected files
	for _, job := range runnableHere(c, files) {
		for _, file := range spec.KeyFiles(job.Spec) {
			reads = append(reads, spec.Path(c.Jobs.Dir, file))
		}
		if run := job.Command; run != nil {
			programs := slices.Concat(run.Run[:1], run.Remove[:min(len(run.Remove), 1)])
			isBare := func(program string) bool { return !filepath.IsAbs(program) }
			reads = slices.Concat(reads, slices.DeleteFunc(programs, isBare), run.Read)
			writes = append(writes, run.Write...)
		}
	}
	return reads, writes
}

// commandCheckTimeout keeps a job whose paths hang from hiding the verdicts on the others.
const commandCheckTimeout = 15 * time.Second

func (v *Verdict) withCommandChecked(ctx context.Context, c *config.Config, job spec.Job, all []fsm.JobSpec) Verdict {
	ctx, cancel := context.WithTimeout(ctx, commandCheckTimeout)
	defer cancel()
	draft := *v
	checked, err := stuck.Call(ctx, "the check of the job "+job.Spec.ID, stuck.Grace, func() (Verdict, error) {
		draft.checkCommand(c, job, all)
		return draft, nil
	})
	if err != nil {
		return Verdict{Subject: v.Subject, Problem: "its paths cannot be checked: " + err.Error(), Hint: stuck.Hint}
	}
	return checked
}

func (v *Verdict) checkCommand(c *config.Config, job spec.Job, all []fsm.JobSpec) {
	program, err := jobs.CheckCommand(c, job, all)
	if err != nil {
		v.Problem = err.Error()
		v.Hint = "fix the problem, or correct [command] in " + job.Spec.ID + ".toml"
		return
	}
	v.Passed = "it can run " + program
	v.checkAccess(job.Command, command.Unconfined())
}

// checkAccess warns of the paths that a program cannot use. unconfined is why it can use too much, or "".
func (v *Verdict) checkAccess(run *spec.Command, unconfined string) {
	warnings := slices.Concat(unusablePaths(run.Read, unix.R_OK), unusablePaths(run.Write, unix.W_OK))
	var hints []string
	if len(warnings) > 0 {
		hints = append(hints, "give the manager's user access to that path")
	}
	if unconfined != "" {
		warnings = append(warnings, "its program could read the manager's keys: "+unconfined)
		hints = append(hints, "use a kernel with Landlock and seccomp, or run only programs that you trust")
	}
	v.Warning = strings.Join(warnings, "; ")
	v.Hint = strings.Join(hints, "; ")
}

// unusablePaths returns a warning for each path that this user cannot access in the given mode.
func unusablePaths(paths []string, mode uint32) (warnings []string) {
	for _, path := range paths {
		if err := unix.Access(path, mode); err != nil {
			warnings = append(warnings, "it cannot use "+path+": "+err.Error())
		}
	}
	return warnings
}

// CheckLastResort checks the outside APIs and the key of an enabled [last_resort].
func CheckLastResort(ctx context.Context, c *config.Config, blockKeys []string, now func() time.Time) Verdict {
	v := Verdict{Passed: "its APIs answer, and the key of " + c.LastResort.Permission + " may send only unregprod"}
	apisErr, keyErr := lastresort.New(lastresort.Config{
		LastResort: c.LastResort, BlockKeys: func() []string { return blockKeys }, Now: now,
	}).Check(ctx)
	v.setError(keyErr)
	if apisErr != nil && v.Hint == "" {
		v.Warning = apisErr.Error()
		v.Hint = "check last_resort.apis and last_resort.chain_id"
	}
	return v
}
