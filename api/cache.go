package api

import (
	"reflect"
	"sync"
	"time"

	"roundtable/api/status"
)

// responseTTL is short enough to go unnoticed, yet makes thousands of requests per second cheap.
const responseTTL = 50 * time.Millisecond

// cached returns a handler for a view that is the same for all clients. It reuses the encoded response for responseTTL,
// or until a raft entry or gossip report arrives. One request rebuilds the response while the others wait.
func (s *Server) cached(view func(*status.Snapshot) any) Handler {
	var (
		mu   sync.Mutex
		last = new(status.Snapshot)
		at   time.Time // real time, because Config.Now may be frozen
		body rawBody
	)
	return func(*Request) (Response, error) {
		state := s.state()
		peers := s.cfg.Cluster.Peers()
		mu.Lock()
		defer mu.Unlock()
		if last.State != state || !sameMap(last.Peers, peers) || time.Since(at) >= responseTTL {
			started := time.Now()
			v := s.status.Snapshot()
			body = encode(view(v))
			last = v
			at = started
		}
		return Response{Body: body}, nil
	}
}

// sameMap compares two maps by identity. That suffices because the state and gossip maps are copy-on-write.
func sameMap[M map[K]V, K comparable, V any](a, b M) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}
