package drill

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

// fault is a kind of failure that a drill can inject.
type fault struct {
	name                 string
	minLength, maxLength time.Duration // bounds on its duration
	standInOnly          bool          // only simnodeos can simulate it
	sandboxOnly          bool          // the manager injects it, which works only in a sandbox without TLS
	selfHeals            bool          // the manager recovers without help from the drill
	needs                func(*Options)
	randomize            func(r *rand.Rand) injectedFault
}

// injectedFault is a fault with its random choices made, and the functions that inject and undo it.
type injectedFault struct {
	detail       string // describes the choices
	inject, undo func(d *drill, ctx context.Context, m *Member) error
}

func (f injectedFault) describe(name string) string {
	if f.detail == "" {
		return name
	}
	return name + " (" + f.detail + ")"
}

// fixedFault returns the randomize function of a fault that has no random choices.
func fixedFault(do, undo func(d *drill, ctx context.Context, m *Member) error) func(*rand.Rand) injectedFault {
	return func(*rand.Rand) injectedFault { return injectedFault{inject: do, undo: undo} }
}

// ifRunning wraps a fault so that it skips a member that is down, for example after an earlier fault.
func ifRunning(do func(*drill, context.Context, *Member) error) func(*drill, context.Context, *Member) error {
	return func(d *drill, ctx context.Context, m *Member) error {
		if !m.Running() {
			return nil
		}
		return do(d, ctx, m)
	}
}

const (
	minFreeze   = 100 * time.Millisecond
	maxFreeze   = 60 * time.Second
	minDowntime = time.Second // from killing a process to restarting it
	maxDowntime = 8 * time.Second
)

func (d *drill) restartIfStopped(_ context.Context, m *Member) error {
	if m.Running() {
		return nil
	}
	return d.StartMember(m)
}

// noUndo is the undo function for faults from which the member recovers by itself.
func (*drill) noUndo(context.Context, *Member) error { return nil }

var (
	killBoth = fault{name: "kill", minLength: minDowntime, maxLength: maxDowntime,
		randomize: fixedFault(ifRunning((*drill).KillMember), (*drill).restartIfStopped)}
	killManager = fault{name: "kill of the manager", minLength: minDowntime, maxLength: maxDowntime,
		randomize: fixedFault(func(d *drill, _ context.Context, m *Member) error {
			return d.KillManager(m)
		}, (*drill).restartIfStopped)}
	killNode = fault{name: "kill of the node", selfHeals: true, minLength: minDowntime, maxLength: maxDowntime,
		randomize: fixedFault(ifRunning((*drill).KillNode), (*drill).noUndo)}
	freezeManager = freeze("freeze of the manager", Manager)
	freezeNode    = freeze("freeze of the node", Node)
	freezeBoth    = freeze("freeze", Both)
)

// faults lists the faults that the "mix" scenario picks from.
var faults = []fault{
	killBoth, killManager, killNode, freezeManager, freezeNode, freezeBoth, partition, oneWayPartition, packetLoss, p2pCut,
	diskStall, clockStep, clockSkew, signerFault, nodeHangs, nodeExits,
}

// blocksRaftVote reports whether the fault keeps its member from voting in raft.
func (f fault) blocksRaftVote() bool {
	return slices.ContainsFunc(
		[]fault{killBoth, killManager, freezeManager, freezeBoth, partition, oneWayPartition, diskStall},
		func(o fault) bool { return o.name == f.name })
}

// combinedNeeds combines the sandbox options that the faults need.
func combinedNeeds(list []fault) func(*Options) {
	return func(o *Options) {
		for _, f := range list {
			if f.needs != nil {
				f.needs(o)
			}
		}
	}
}

func freeze(name string, what What) fault {
	return fault{name: name, minLength: minFreeze, maxLength: maxFreeze, randomize: fixedFault(
		func(d *drill, _ context.Context, m *Member) error {
			if m.witness {
				return d.Freeze(m, what&Manager)
			}
			return d.Freeze(m, what)
		},
		func(d *drill, _ context.Context, m *Member) error { return d.Thaw(m, what) })}
}
