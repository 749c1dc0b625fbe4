package doctor

import (
	"slices"

	"roundtable/internal/fsutil"
	"roundtable/internal/proc"
	"roundtable/internal/textutil"
	"roundtable/node/attach/running"
)

// checkCPU compares the CPU affinity of the node's main thread with node.cpu.
func (e *exam) checkCPU() {
	want, err := textutil.ParseCPUList(string(e.cfg.Node.CPU))
	if err != nil { // node.cpu is not set
		return
	}
	l := e.checkFor("cpu", "")
	all, _, findErr := e.Host.Nodes()
	i := slices.IndexFunc(all, func(n running.Node) bool { return fsutil.SameFile(n.DataDir, e.cfg.Node.DataDir) })
	if i < 0 {
		l.unknown("the node is not running, or this user cannot see it%s", because(findErr))
		return
	}
	list := running.Proc(proc.Default).Tuning(all[i].PID).CPUs
	switch got, err := textutil.ParseCPUList(list); {
	case err != nil:
		l.unknown("the CPU affinity of process %d cannot be read", all[i].PID)
	case *got != *want:
		l.warn("if the node is up, set node.cpu to a CPU that lscpu lists, and that the service may use",
			"nodeos' main thread runs on %s, but node.cpu is %s", list, e.cfg.Node.CPU)
	default:
		l.ok("nodeos' main thread runs on %s", list)
	}
}
