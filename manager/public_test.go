package manager

import (
	"net"
	"slices"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPublicAddresses(t *testing.T) {
	own := &health.Offer{Port: 9999, FirstBlock: 50}
	members, state := map[string]health.Peer{}, &fsm.State{Members: map[string]fsm.Member{}}
	for id, o := range map[string]*health.Offer{
		"holder": {Port: 9999, FirstBlock: 50}, "short": {Port: 8000, FirstBlock: 51},
		"natted": {Port: 9999, FirstBlock: 1}, "older": nil,
	} {
		members[id] = health.Peer{Report: health.Report{Offer: o}}
		state.Members[id] = fsm.Member{API: "https://" + id + ".example.org:9080"}
	}
	state.Lease.Holder = "holder"
	got := publicAddresses(own, members, map[string]string{"natted": "10.0.0.4:1"}, state)
	want := []health.Substitute{
		{Address: "short.example.org:8000"}, {Address: "10.0.0.4:1", HasAllBlocks: true},
		{Address: "older.example.org:9999"}, {Address: "holder.example.org:9999", HasAllBlocks: true},
	}
	missing := slices.ContainsFunc(want, func(s health.Substitute) bool { return !slices.Contains(got, s) })
	if missing || len(got) != len(want) || got[3] != want[3] {
		t.Errorf("got %v, want %v, with the holder last", got, want)
	}
}

func TestRefusalsAreCountedForFiveMinutes(t *testing.T) {
	var log rejectionLog
	log.add(map[string]uint64{"timeout": 100})
	counts := map[string]uint64{"timeout": 107, "connections": 3, "unknown_path": 500}
	for range rejectionWindow / rejectionSampleInterval {
		log.add(counts)
		if total, causes := log.recent(); total != 10 || len(causes) != 2 {
			t.Fatalf("got %d refusals with the causes %q, want 10 with two causes", total, causes)
		}
	}
	log.add(counts)
	if total, _ := log.recent(); total != 0 {
		t.Errorf("got %d refusals after the period, want 0", total)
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
	case <-time.After(2 * bindRetryInterval):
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
