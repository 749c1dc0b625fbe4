package manager

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/cluster"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/manager/internal/jobs/action"
	"roundtable/manager/internal/jobs/command"
	"roundtable/manager/internal/jobs/spec"
	"roundtable/manager/internal/lastresort"
	"roundtable/node"
)

// The functions in this file make a manager's own checks from outside of it, and change nothing.

// Runs reports whether a manager runs in a home.
func Runs(ctx context.Context, c *config.Config) bool {
	if conn, err := new(net.Dialer).DialContext(ctx, "unix", c.APISocket()); err == nil {
		conn.Close()
		return true
	}
	f, err := os.Open(filepath.Join(c.Manager.Home, homeLock)) // it may be starting or stopping
	if err != nil {
		return false
	}
	defer f.Close()
	return fsutil.TryLock(f, fsutil.Exclusive) != nil
}

// CheckRaftFolder returns why a manager could neither continue, found nor join a cluster. None may run in the home.
func CheckRaftFolder(c *config.Config) error {
	founds, err := mayFound(c.Manager.Home)
	if err != nil {
		return err
	}
	dir := c.RaftDir()
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // MayStart would create it
		if dir, err = os.MkdirTemp("", "roundtable-raft-"); err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }() // only an empty log is in it
	}
	return cluster.MayStart(dir, founds, c.Manager.Join)
}

// Verdict is the result of checking a job or the last resort. It is good if Problem, Warning and Unchecked are empty.
type Verdict struct {
	Subject   string // the job, or its file if that is refused
	Passed    string // what was verified
	Problem   string
	Warning   string
	Hint      string
	Unchecked string // why the check is incomplete
}

func (v *Verdict) note(err error) {
	problem, known := errors.AsType[*action.Problem](err)
	switch {
	case known:
		v.Problem, v.Hint = problem.Text, problem.Hint
	case errors.Is(err, action.ErrUnchecked):
		v.Unchecked = err.Error()
	case err != nil:
		v.Problem = err.Error()
	}
}

// CheckJobs checks the job files of a home, and the jobs in added, which have no file. Without an API, actions stay
// unchecked. The API sees no signature.
func CheckJobs(ctx context.Context, c *config.Config, api *node.Client, blockKeys []string, added []fsm.JobSpec) []Verdict {
	jobs, refused := spec.Read(c.Jobs.Dir)
	var all []Verdict
	for _, file := range refused {
		all = append(all, Verdict{Subject: file.File, Problem: file.Message(), Hint: file.Hint})
	}
	for _, job := range added {
		jobs = append(jobs, spec.Job{Spec: job})
	}
	jobs = slices.DeleteFunc(jobs, func(j spec.Job) bool { return j.Spec.Member != "" && j.Spec.Member != c.Manager.ID })
	sender := action.New(action.Config{Node: api, Dir: c.Jobs.Dir, BlockKeys: func() []string { return blockKeys }})
	for _, job := range jobs {
		v := Verdict{Subject: job.Spec.ID, Passed: "its definition is valid"}
		if job.Command != nil {
			v.checkCommand(c, *job.Command)
		}
		switch a := job.Spec.Action; {
		case job.Spec.Kind != fsm.JobAction || !c.HasNode() || v.Problem != "":
		case api == nil:
			v.Unchecked = "its key and permission can only be checked against the chain"
		default:
			v.Passed = "its key may send " + a.Account + "::" + a.Name + " as " + a.Actor + "@" + a.Permission
			v.note(sender.Check(ctx, a))
		}
		all = append(all, v)
	}
	return all
}

func (v *Verdict) checkCommand(c *config.Config, run spec.Command) {
	program, err := command.Program(run)
	if err == nil {
		err = c.CheckProgram(program)
	}
	if err != nil {
		v.Problem, v.Hint = err.Error(), "install the program, or correct run in [command]"
		return
	}
	v.Passed = "it can run " + program
	if why := command.Unconfined(); why != "" {
		v.Warning = "its program could read the manager's keys: " + why
		v.Hint = "use a kernel with Landlock and seccomp, or run only programs that you trust"
	}
}

// CheckLastResort checks the outside APIs and the key of a [last_resort] that is on.
func CheckLastResort(ctx context.Context, c *config.Config, blockKeys []string, now func() time.Time) Verdict {
	v := Verdict{Passed: "its APIs answer, and the key of " + c.LastResort.Permission + " may send only unregprod"}
	apis, key := lastresort.New(lastresort.Config{
		LastResort: c.LastResort, BlockKeys: func() []string { return blockKeys }, Now: now,
	}).Check(ctx)
	if v.note(key); apis != nil && v.Hint == "" {
		v.Warning, v.Hint = apis.Error(), "check last_resort.apis and last_resort.chain_id"
	}
	return v
}
