package watchdog

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

func TestWhatTheAPIsSay(t *testing.T) {
	now := time.Unix(1.8e9, 0).UTC()
	sample := chain.Block{Slot: chain.SlotAt(now.UnixMilli()) - 14, Num: 90, ID: "ours"}
	api := func(chainID string, age time.Duration, blockID string) string { // one body serves both routes
		return fmt.Sprintf(`{"chain_id":%q,"head_block_num":100,"head_block_time":%q,"id":%q}`,
			chainID, now.Add(-age).Format("2006-01-02T15:04:05.000"), blockID)
	}
	good, confirmed := api("c", 0, "ours"), health.OutsideView{Running: true, Confirmed: sample.Slot}
	for name, c := range map[string]struct {
		bodies        []string
		want          health.OutsideView
		missingStreak int
	}{
		"confirmed":          {[]string{good}, confirmed, 0},
		"one good among bad": {[]string{"<html>", api("c", time.Hour, ""), api("c", 0, "x"), good}, confirmed, 0},
		"another fork":       {[]string{api("c", 0, "theirs")}, health.OutsideView{Running: true}, 1},
		"halted":             {[]string{api("c", time.Minute, "")}, health.OutsideView{Halted: true}, 0},
		"another chain":      {bodies: []string{api("d", 0, "ours")}},
		"from the future":    {bodies: []string{api("c", -time.Hour, "ours")}},
		"too long":           {bodies: []string{strings.Repeat(" ", 2<<20) + good}},
	} {
		w := NewOutsideWatcher(nil, func() time.Time { return now })
		var clients []*nodeapi.Client
		for _, body := range c.bodies {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }))
			t.Cleanup(server.Close)
			client, err := nodeapi.NewRemote(server.URL, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			w.urls, clients = append(w.urls, server.URL), append(clients, client)
		}
		w.poll(t.Context(), clients, "c", sample)
		v := w.latest.Load()
		if v.OutsideView != c.want || v.missingStreak != c.missingStreak ||
			(v.problem != nil) != (c.want == health.OutsideView{}) {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestAnErrorHidesTheKeyInAURL(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no route "+r.URL.Path, http.StatusNotFound)
	}))
	w := NewOutsideWatcher([]string{server.URL + "/s3cr3t"}, time.Now)
	client, err := nodeapi.NewRemote(w.urls[0], time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the server repeats the path, and is then down
		w.poll(t.Context(), []*nodeapi.Client{client}, "c", chain.Block{})
		if got := w.latest.Load().problem; got == nil || strings.Contains(got.Error(), "s3cr3t") {
			t.Errorf("got %v, want an error without the key", got)
		}
		server.Close()
	}
}

// Slots count time, so a node on another chain or fork has its head in the same slot as ours.
func TestTheSampleIsFromOurChain(t *testing.T) {
	ours := strings.Repeat("a", 64)
	state := &fsm.State{Cluster: fsm.Cluster{ChainID: ours}, Members: map[string]fsm.Member{"m1": {}, "m2": {}, "m3": {}}}
	peer := func(chainID, blockID string, forked bool) health.Peer {
		head := chain.Block{Slot: 100, Num: 90, ID: blockID}
		return health.Peer{Alive: true, Report: health.Report{Node: "running", Chain: chainID, Forked: forked, Head: head}}
	}
	peers := map[string]health.Peer{
		"m1": peer(strings.Repeat("b", 64), "another chain's", false),
		"m2": peer(ours, "a fork's", true),
		"m3": peer(ours, "ours", false),
	}
	for range 100 { // a map's order is random
		if got := bestHead(state, peers).ID; got != "ours" {
			t.Fatalf("got the block %q, want ours", got)
		}
	}
}
