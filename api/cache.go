package api

import (
	"reflect"
	"sync"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const (
	// responseTTL is short enough to go unnoticed, yet makes thousands of requests per second cheap.
	responseTTL = 50 * time.Millisecond
	// maxCachedResponses limits the responses of one route, which differ by their parameters.
	maxCachedResponses = 16
)

// responseCache has the responses of one route, for one state and one set of reports.
type responseCache struct {
	mu        sync.Mutex
	state     *fsm.State
	peers     map[string]health.Peer
	responses map[responseKey]cachedResponse
}

type responseKey struct {
	role        wire.Role
	path, query string
}

type cachedResponse struct {
	Response
	builtAt time.Time // by the real clock
	now     time.Time // by Config.Now, which may be frozen or jump
}

// cached returns a handler that reuses an encoded response of h for responseTTL, or until a raft entry or gossip report
// arrives. One request builds a response while the others wait.
func (s *Server) cached(h Handler) Handler {
	c := new(responseCache)
	return func(r *Request) (Response, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.keepOnly(s.state(), s.cfg.Cluster.Peers())
		key := responseKey{r.client.Role, r.URL.Path, r.URL.RawQuery}
		last, found := c.responses[key]
		if found && time.Since(last.builtAt) < responseTTL && s.cfg.Now().Sub(last.now).Abs() < responseTTL {
			return last.Response, nil
		}
		resp, err := h(r)
		if err != nil {
			return resp, err
		}
		resp.Body = encode(resp.Body)
		if len(c.responses) >= maxCachedResponses {
			clear(c.responses)
		}
		// Its age counts from now, or a slow response would be stale at once, just when it is needed most.
		c.responses[key] = cachedResponse{resp, time.Now(), s.cfg.Now()}
		return resp, nil
	}
}

// keepOnly drops the responses if they were built from another state or other reports.
func (c *responseCache) keepOnly(state *fsm.State, peers map[string]health.Peer) {
	if c.responses == nil || c.state != state || !sameMap(c.peers, peers) {
		c.state = state
		c.peers = peers
		c.responses = map[responseKey]cachedResponse{}
	}
}

// showing returns a handler that responds with a view of the current snapshot.
func (s *Server) showing(view func(*status.Snapshot) any) Handler {
	return func(*Request) (Response, error) { return Response{Body: view(s.status.Snapshot())}, nil }
}

// sameMap compares two maps by identity. That suffices because the state and gossip maps are copy-on-write.
func sameMap[M map[K]V, K comparable, V any](a, b M) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer()
}
