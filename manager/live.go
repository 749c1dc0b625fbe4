package manager

import (
	"context"
	"fmt"
	"time"

	"roundtable/cluster/control"
	"roundtable/config"
	"roundtable/fsm"
)

// Live reports a running manager's health to its process supervisor. It is safe for concurrent use.
type Live struct{ m *manager }

// Stuck is the longest allowed time between iterations of a controller's loop. An iteration takes a few seconds at
// most.
const Stuck = 20 * time.Second

// Check returns nil if the manager is alive: the disk and raft's main loop respond, and every controller is running. It
// ignores a missing leader or an unhealthy node, which a new process would not fix. It blocks for as long as raft's
// main loop does; call it from one goroutine at a time.
func (l Live) Check(ctx context.Context) error {
	if name, silent := l.m.control.StalestController(); silent > Stuck {
		return fmt.Errorf("manager: the controller %q has hung for %s", name, silent.Round(time.Second))
	}
	return l.m.cluster.Alive(ctx)
}

// StopBound is the time limit for a clean shutdown under the current configuration, not counting time during which the
// node is making progress.
func (l Live) StopBound() time.Duration { return StopBound(stopTime(l.m.config())) }

// Line describes in one line what this manager is doing. It never blocks.
func (l Live) Line() string {
	state, _ := l.m.cluster.View()
	leader, _ := l.m.cluster.Leader()
	line := role(state, l.m.cfg.Manager.ID, l.m.incarnation)
	switch leader {
	case "":
		line += "; no raft leader"
	case l.m.cfg.Manager.ID:
		line += "; leads the raft group"
	default:
		line += "; the raft leader is " + leader
	}
	if l.m.cluster.Stalled() {
		line += "; THE DISK DOES NOT ANSWER"
	}
	return line
}

func role(s *fsm.State, id, incarnation string) string {
	own, member := s.Members[id]
	l := s.Lease
	switch {
	case !member:
		return "not a member yet"
	case l.Open() && l.Holder == id && l.Incarnation == incarnation:
		return fmt.Sprintf("holder of epoch %d", l.Epoch)
	case s.Cluster.NoProducer:
		return "member of a cluster without a producer"
	case !own.HasNode():
		return "witness; " + leaseText(l)
	case own.Reader:
		return "reader; " + leaseText(l)
	}
	return "standby; " + leaseText(l)
}

func leaseText(l fsm.Lease) string {
	if !l.Open() {
		return "nobody holds the lease"
	}
	return fmt.Sprintf("%s holds epoch %d", l.Holder, l.Epoch)
}

func stopTime(c *config.Config) time.Duration {
	return c.Manager.StopDelay.D() + c.Node.StopTimeout.D()
}

// StopBound is the time limit for a clean shutdown, not counting time during which the node is making progress.
// Exceeding it indicates a fault.
func StopBound(stopNode time.Duration) time.Duration {
	const otherComponents = 10 * time.Second
	return apiCloseTimeout + leaseCloseTimeout + control.MoveFinalizerKeyTime + controlCloseTimeout + clusterCloseTimeout +
		stopNode + nodeStopMargin + otherComponents
}
