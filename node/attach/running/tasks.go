package running

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"roundtable/internal/proc"
)

// Task is a process of any program.
type Task struct {
	PID, Parent, Group int
	UID                int    // -1 if unknown
	Name               string // at most 15 bytes
	Args               []string
	ControlGroup       string
	IsNode             bool // a nodeos, but not a fork of one
	IsSelf             bool // this process
}

// Tasks returns this machine's processes, without kernel threads and zombies. Their Args may contain private keys.
func (p Proc) Tasks() (all []Task, err error) {
	table, err := p.fs().All()
	if err != nil {
		return nil, fmt.Errorf("running: %w", err)
	}
	for _, s := range table {
		args := p.args(s.PID)
		if len(args) == 0 {
			continue
		}
		uid, _, err := p.fs().Owner(s.PID)
		if err != nil {
			uid = -1
		}
		all = append(all, Task{
			PID: s.PID, Parent: s.Parent, Group: s.Group, UID: uid, Name: s.Name, Args: args,
			ControlGroup: p.cgroupPath(p.path(s.PID, "cgroup")), IsNode: p.isNode(s.PID), IsSelf: s.PID == os.Getpid(),
		})
	}
	return all, nil
}

// ListensAt reports whether one of the tasks holds a listening TCP socket of this network namespace whose address matches.
func (p Proc) ListensAt(tasks []Task, matches func(address string) bool) (bool, error) {
	listeners, err := p.fs().TCPListeners()
	if err != nil {
		return false, fmt.Errorf("running: %w", err)
	}
	for _, listener := range listeners {
		if !matches(listener.Address) {
			continue
		}
		for _, task := range tasks {
			if holds, err := p.holds(task, listener); holds || err != nil {
				return holds, err
			}
		}
	}
	return false, nil
}

func (p Proc) holds(task Task, listener proc.Listener) (bool, error) {
	files, err := p.fs().Files(task.PID)
	isOtherUsers := errors.Is(err, fs.ErrPermission) && task.UID != listener.UID
	if errors.Is(err, proc.ErrGone) || isOtherUsers {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("running: %w", err)
	}
	return slices.ContainsFunc(files, func(file proc.File) bool { return file.Target == listener.Target }), nil
}
