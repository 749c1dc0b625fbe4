package view

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func TestOnlyATerminalShowsTheHoldersHost(t *testing.T) {
	for _, tc := range []struct {
		width     int
		api, want string
	}{
		{80, "https://bp2.example.org:9080", "holder    m1 (bp2.example.org), for "},
		{0, "https://bp2.example.org:9080", "holder    m1, for "},
		{80, "https://m1:9080", "holder    m1, for "},
		{80, "", "holder    m1, for "},
	} {
		var out strings.Builder
		Status(&term.Printer{Writer: &out, Width: tc.width, Now: time.Now}, wire.Overview{
			At: "2026-11-21T12:05:00Z", Lease: wire.Lease{Epoch: 1, Holder: "m1", FirstAt: "2026-11-21T12:00:00Z"},
			Members: []wire.Member{{ID: "m0", API: "https://bp1.example.org:9080"}, {ID: "m1", API: tc.api}},
		}, nil)
		if !strings.Contains(out.String(), tc.want) {
			t.Errorf("%d columns, %q: got\n%s\nwant %q", tc.width, tc.api, &out, tc.want)
		}
	}
}
