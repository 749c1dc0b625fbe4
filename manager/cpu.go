package manager

import (
	"cmp"
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/keeper"
)

// followCPU keeps nodeos' main thread pinned to node.cpu. It waits until the node is up, because threads inherit their
// creator's affinity, and nodeos starts its thread pools before its API answers.
func (m *manager) followCPU(ctx context.Context) {
	var pinned config.CPUs
	var startedAt time.Time // start time of the process that was pinned
	for clock.Sleep(ctx, clock.NextTick(time.Second)) == nil {
		status := m.local.Supervisor.Status()
		want := m.config().Node.CPU
		if !status.StartedAt.Equal(startedAt) {
			pinned = ""
			startedAt = status.StartedAt
		}
		if status.State != node.StateRunning || want == pinned {
			continue
		}
		pinned = want
		if err := pinMainThread(cmp.Or(keeper.FindWrappedNode(status.PID), status.PID), want); err != nil {
			m.log.Warn("cannot pin the main thread of nodeos", "cpu", want, logkey.Err, err,
				"hint", "set node.cpu to a CPU that lscpu lists, and that the service may use")
		} else {
			m.log.Info("the main thread of nodeos has new CPUs", "cpu", cmp.Or(want, "those of the manager"))
		}
	}
}

// pinMainThread sets the CPU affinity of a process' main thread. An empty list copies this process' affinity.
func pinMainThread(pid int, cpus config.CPUs) (err error) {
	set := new(unix.CPUSet)
	if cpus == "" {
		err = unix.SchedGetaffinity(os.Getpid(), set)
	} else {
		set, err = textutil.ParseCPUList(string(cpus))
	}
	if err != nil {
		return err
	}
	return unix.SchedSetaffinity(pid, set)
}
