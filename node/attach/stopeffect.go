package attach

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"roundtable/node/attach/running"
)

// A stop rarely ends nodeos alone: a container or a unit takes all its processes with it, systemd also stops the units
// that depend on it, and a script ends whatever it names. Nothing starts these again, not even a rollback. So attach
// works out everything that the stop ends, and refuses if anything in it matters.

// stopEffect is what a stop of the old node ends. Where it depends on a script, it is what the stop may end.
type stopEffect struct {
	system *System
	r      *Record
	node   *running.Node
	tasks  []running.Task // all processes of the host

	ended       map[int]bool // by pid
	containers  []*container
	units       []string
	stopsWallet bool // a script tells keosd to stop

	dependentUnits      []string // active units that systemd stops, although nobody asks for that
	blockedUnits        []string // inactive units that depend on a stopped one
	dependentContainers []string // active containers that lose a namespace
}

// checkStopEffect refuses a stop of the old node that would also end something that matters.
func (m *move) checkStopEffect(ctx context.Context, now *survey) error {
	if m.detaching() || len(now.old) == 0 {
		return nil
	}
	const repeatHint = "fix the cause, or run this as root; then repeat the command"
	effect, err := m.System.findStopEffect(ctx, m.r, &now.old[0].Node)
	if err != nil {
		return m.cannotTell(now, fmt.Sprintf("what else a stop of the old node would end: %v", err), repeatHint)
	}
	if m.plan != nil {
		m.plan.alsoStopped = effect.otherPrograms()
		m.plan.blockedUnits = effect.blockedUnits
		endsSigner, err := effect.endsSigner(ctx, m.plan.Settings.Keosd)
		if err != nil {
			return m.cannotTell(now, fmt.Sprintf("whether keosd outlives the old node: %v", err), repeatHint)
		}
		if endsSigner {
			return effect.refusal("the keosd that this member would sign with",
				"run keosd on its own, where nothing stops it with nodeos; or "+keyFileHint)
		}
	}
	return effect.check(now.old)
}

func (s *System) findStopEffect(ctx context.Context, r *Record, n *running.Node) (*stopEffect, error) {
	tasks, err := s.machine().Tasks()
	if err != nil {
		return nil, err
	}
	e := &stopEffect{system: s, r: r, node: n, tasks: tasks, ended: map[int]bool{}}
	if n.Container != "" {
		err = e.addContainer(ctx, n.Engine, n.Container)
	} else {
		err = e.addFamily(ctx)
	}
	if err != nil {
		return nil, err
	}
	if r.Owner.Unit != "" {
		err = e.addUnits(ctx, nil, r.Owner.Unit)
	} else {
		err = e.addScript(ctx, r.Owner.Stop, r.runsAsRoot(r.nodeCommand(r.Owner.Stop)))
	}
	if err != nil {
		return nil, err
	}
	return e, e.findDependentContainers(ctx)
}

// check refuses if the stop ends this command, a nodeos other than the old node, or a service that depends on it.
func (e *stopEffect) check(old []oldNode) error {
	ancestors := e.ancestors(e.node.PID)
	for _, task := range e.endedTasks() {
		isOld := slices.ContainsFunc(old, func(n oldNode) bool { return n.PID == task.PID }) || hasPID(ancestors, task.PID)
		switch {
		case task.IsSelf:
			return e.refusal("this command", "run attach from a login of its own on the host")
		case task.IsNode && !isOld:
			return e.refusal(fmt.Sprintf("another nodeos, pid %d", task.PID),
				"stop that node first, or give each node its own unit, container or commands")
		}
	}
	if len(e.dependentUnits) > 0 {
		return e.refusal(strings.Join(e.dependentUnits, ", "),
			e.r.dependencyHint()+"; turn StopWhenUnneeded= off in a unit that nodeos needs; or stop those units first")
	}
	if len(e.dependentContainers) > 0 {
		return e.refusal("the namespaces of the container "+strings.Join(e.dependentContainers, ", "),
			"create that container again without container: or service: in its network, pid and ipc modes; or stop it first")
	}
	return nil
}

func (e *stopEffect) refusal(what, hint string) error {
	return &Problem{fmt.Sprintf("stopping %s would also end %s", e.r.Owner, what), hint}
}

// dependencyHint says how a unit can follow the node without being stopped with it.
func (r *Record) dependencyHint() string {
	return "replace the dependency with Wants=" + r.unit() + ", using systemctl edit --full"
}

// end adds the processes that match.
func (e *stopEffect) end(matches func(running.Task) bool) {
	for _, task := range e.tasks {
		if matches(task) {
			e.ended[task.PID] = true
		}
	}
}

func (e *stopEffect) endedTasks() []running.Task {
	return slices.DeleteFunc(slices.Clone(e.tasks), func(task running.Task) bool { return !e.ended[task.PID] })
}

// otherPrograms describes the ended processes, apart from nodeos, its forks and the programs that started it.
func (e *stopEffect) otherPrograms() (all []string) {
	own, _ := e.task(e.node.PID)
	ancestors := e.ancestors(e.node.PID)
	for _, task := range e.endedTasks() {
		if !slices.Equal(task.Args, own.Args) && !hasPID(ancestors, task.PID) {
			all = append(all, fmt.Sprintf("%s (pid %d)", task.Name, task.PID))
		}
	}
	return all
}

func (e *stopEffect) task(pid int) (task running.Task, found bool) {
	i, found := slices.BinarySearchFunc(e.tasks, pid, func(task running.Task, pid int) int { return task.PID - pid })
	if !found {
		return task, false
	}
	return e.tasks[i], true
}

// ancestors returns a process's parent, the parent of that, and so on.
func (e *stopEffect) ancestors(pid int) (all []running.Task) {
	task, _ := e.task(pid)
	for {
		parent, found := e.task(task.Parent)
		if !found || hasPID(all, parent.PID) { // a pid that was reused during the scan could close a cycle
			return all
		}
		all = append(all, parent)
		task = parent
	}
}

func hasPID(tasks []running.Task, pid int) bool {
	return slices.ContainsFunc(tasks, func(task running.Task) bool { return task.PID == pid })
}
