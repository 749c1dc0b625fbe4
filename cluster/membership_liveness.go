package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// livenessWatch times how long each manager has been alive or dead. Every member keeps one, so that a new leader does
// not begin these waits again. Safe for concurrent use.
type livenessWatch struct {
	mu sync.Mutex
	of map[string]timedLiveness
}

type timedLiveness struct {
	alive bool
	since time.Time
}

// observe returns when the liveness of each node and server last changed, but no time before quorumSince: a member that
// was cut off has seen nothing of the others.
func (w *livenessWatch) observe(
	nodes map[string]Node, servers []raft.Server, quorumSince, now time.Time,
) map[string]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.of
	w.of = map[string]timedLiveness{}
	since := map[string]time.Time{}
	for _, id := range append(keys(nodes), ids(servers)...) {
		l, known := before[id]
		if !known || l.alive != nodes[id].Alive {
			l = timedLiveness{nodes[id].Alive, now}
		}
		if l.since.Before(quorumSince) {
			l.since = quorumSince
		}
		w.of[id] = l
		since[id] = l.since
	}
	return since
}
