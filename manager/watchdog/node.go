package watchdog

import (
	"context"
	"time"

	"roundtable/manager/localnode"
	"roundtable/node"
)

// Local adapts the local node to the Node interface.
func Local(n *localnode.Node) Node { return &local{Node: n} }

type local struct {
	*localnode.Node

	// Used only by describeState. Sizes are the configured values, in MiB.
	filledAt   time.Time // time of the last exit caused by a full state database
	filledSize uint64    // the size at that exit; 0 once resolved
	lastSize   uint64
}

func (l *local) View() *node.View {
	v, _ := l.Monitor.View()
	return v
}

func (l *local) Since() time.Time {
	if st := l.Supervisor.Status(); st.State == node.StateRunning {
		return st.Since
	}
	return time.Time{}
}

func (l *local) Connections(ctx context.Context) ([]node.Connection, error) {
	return l.Client.Connections(ctx)
}

func (l *local) Connect(ctx context.Context, addr string) error { return l.Client.Connect(ctx, addr) }

func (l *local) Disconnect(ctx context.Context, addr string) error {
	return l.Client.Disconnect(ctx, addr)
}

func (l *local) Spaces() []node.Space { return l.Supervisor.Spaces() }

func (l *local) Guard() uint64 { return l.Supervisor.StateGuard() }

func (l *local) Shooting() bool {
	if !l.Node.Shooting.TryLock() {
		return true
	}
	l.Node.Shooting.Unlock()
	return false
}
