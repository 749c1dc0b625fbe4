package view

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func TestAMemberShowsItsConfiguredPeers(t *testing.T) {
	groups := []wire.PeerGroup{
		{State: wire.PeerDown, Addresses: []string{"x:1", "y:1"}, Omitted: 3},
		{State: wire.PeerConnected, Addresses: []string{"z:1:blk"}},
	}
	for want, peers := range map[string]*wire.ConfiguredPeers{
		"  peers      unknown\n":         nil,
		"  peers      none configured\n": {},
		"  peers      down: x:1, y:1 and 3 more\n             connected: z:1:blk\n": {Groups: groups},
	} {
		var out strings.Builder
		Member(&term.Printer{Writer: &out, Now: time.Now}, wire.Member{ID: "m1", ConfiguredPeers: peers})
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwant\n%s", &out, want)
		}
	}
}
