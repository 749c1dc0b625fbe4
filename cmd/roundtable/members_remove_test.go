package main

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

func TestRemoveCanBeRepeatedOnATerminal(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{Cluster: "demo", Members: []wire.Member{{ID: "m1"}}})
	f.on("GET /cluster/raft", wire.RaftStatus{Peers: []wire.RaftPeer{{ID: "m1"}}})
	f.on("GET /cluster/history", []wire.Event{{Kind: "member.removed", Subject: "m3"}})
	f.on("DELETE /cluster/members/m3", wire.Removed{ID: "m3"})
	code, shown := newTerminal(t, 24, 200).typed(t, "y\n").run(nil, "members", "remove", "m3", "--server", f.URL)
	if code != exit.OK || !strings.Contains(shown, "m3 was already removed") {
		t.Errorf("got exit code %d and %q, want a question and success", code, shown)
	}
}
