package view

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func TestAnOutdatedStateIsNotShown(t *testing.T) {
	for standing, wantShown := range map[string]bool{
		"": true, wire.StandingChainOnly: true, wire.StandingRemoved: false, wire.StandingCatchingUp: false,
	} {
		var out strings.Builder
		Status(&term.Printer{Writer: &out, Now: time.Now}, wire.Overview{
			Standing: standing, Member: "m1", Lease: wire.Lease{Epoch: 1, Holder: "m2"}, Members: []wire.Member{{ID: "m2"}},
		}, nil)
		if got := strings.Contains(out.String(), "m2"); got != wantShown {
			t.Errorf("standing %q: got\n%s\nwant the holder and the members shown: %v", standing, &out, wantShown)
		}
	}
}
