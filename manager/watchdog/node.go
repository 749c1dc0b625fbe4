package watchdog

import (
	"context"
	"time"

	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
)

// Local adapts the local node to the Node interface.
func Local(n *local.Node) Node { return &ownNode{Node: n} }

type ownNode struct {
	*local.Node

	// Used only by describeState. Sizes are the configured values, in MiB.
	filledAt   time.Time // time of the last exit caused by a full state database
	filledSize uint64    // the size at that exit; 0 once resolved
	lastSize   uint64
}

func (l *ownNode) View() *node.View {
	v, _ := l.Monitor.View()
	return v
}

func (l *ownNode) Since() time.Time {
	if st := l.Supervisor.Status(); st.State == node.StateRunning {
		return st.Since
	}
	return time.Time{}
}

func (l *ownNode) Connections(ctx context.Context) ([]nodeapi.Connection, error) {
	return l.Client.Connections(ctx)
}

func (l *ownNode) Connect(ctx context.Context, addr string) error { return l.Client.Connect(ctx, addr) }

func (l *ownNode) Disconnect(ctx context.Context, addr string) error {
	return l.Client.Disconnect(ctx, addr)
}

func (l *ownNode) Spaces() []node.Space { return l.Supervisor.Spaces() }

func (l *ownNode) Guard() uint64 { return l.Supervisor.StateGuard() }

func (l *ownNode) Shooting() bool {
	if !l.Node.Shooting.TryLock() {
		return true
	}
	l.Node.Shooting.Unlock()
	return false
}
