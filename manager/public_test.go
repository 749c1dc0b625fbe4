package manager

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/node"
)

func TestPublicMembers(t *testing.T) {
	peer := func(change func(*health.Peer)) health.Peer {
		p := health.Peer{Alive: true, Report: health.Report{Fit: true}}
		if change != nil {
			change(&p)
		}
		return p
	}
	peers := map[string]health.Peer{
		"m1": peer(nil), "m2": peer(nil), "m3": peer(nil), "m4": peer(nil),
		"dead": peer(func(p *health.Peer) { p.Alive = false }), "unfit": peer(func(p *health.Peer) { p.Report.Fit = false }),
		"leaving": peer(func(p *health.Peer) { p.Report.Leaving = true }), "witness": peer(nil), "unknown": peer(nil),
		"reader": peer(nil),
	}
	state := &fsm.State{Members: map[string]fsm.Member{"witness": {Witness: true, API: "https://w:9080"}}}
	for _, id := range []string{"m1", "m2", "m3", "m4", "dead", "unfit", "leaving"} {
		state.Members[id] = fsm.Member{ID: id, API: "https://" + id + ".example.org:9080"}
	}
	state.Members["reader"] = fsm.Member{Reader: true, API: "https://r:9080"}
	state.Lease.Holder = "m3"
	got := publicMembers("m1", "0.0.0.0:9999", map[string]string{"m4": "10.0.0.4:1"}, state, peers)
	if len(got) != 3 || got[2] != "m3.example.org:9999" || !slices.Contains(got, "m2.example.org:9999") || !slices.Contains(got, "10.0.0.4:1") {
		t.Errorf("%q: want m2, m4 and then the holder, m3", got)
	}
}

func TestPublicCondition(t *testing.T) {
	v := node.View{Healthy: true, Head: chain.Block{Num: 100}}
	at := func(num uint32, fit bool) map[string]health.Peer {
		return map[string]health.Peer{"m2": {Alive: true, Report: health.Report{Fit: fit, Head: chain.Block{Num: num}}}}
	}
	if c := condition(&v, at(100+publicLag, true)); c.Down != "" || c.Head != 100 {
		t.Errorf("a little behind: %+v", c)
	}
	if c := condition(&v, at(101+publicLag, true)); !strings.Contains(c.Down, "behind") {
		t.Errorf("behind: %+v", c)
	}
	if c := condition(&v, at(200, false)); c.Down != "" {
		t.Errorf("behind a node that is not fit: %+v", c)
	}
	v.Healthy, v.Reason = false, "HTTP does not answer"
	if c := condition(&v, nil); c.Down != v.Reason {
		t.Errorf("not healthy: %+v", c)
	}
}

// TestPublicPortIsAwaited has another process leave the port.
func TestPublicPortIsAwaited(t *testing.T) {
	other, err := listen(t.Context(), "other", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	type result struct {
		net.Listener
		error
	}
	got := make(chan result, 1)
	go func() {
		l, err := listenWhenFree(t.Context(), "public_api.listen", other.Addr().String())
		got <- result{l, err}
	}()
	select {
	case r := <-got:
		t.Fatalf("while the port is taken: %v %v", r.Listener, r.error)
	case <-time.After(2 * publicRetry):
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	r := <-got
	if r.error != nil {
		t.Fatal(r.error)
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
}
