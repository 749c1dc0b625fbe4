package view

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func TestStatusShowsTheVerdictWhateverTheLease(t *testing.T) {
	const ok = "ok: nothing is wrong\n"
	for want, p := range map[string]wire.Production{
		ok + "\nProducing on m1.\n": {Verdict: wire.VerdictProducing, Text: "Producing on m1."},
		"\nProduction unknown.\n":   {Verdict: wire.VerdictUnknown, Text: "Production unknown."},
		"\nNot producing. 59 slots missed since 2026-12-14 03:12:00Z.\n": {
			Verdict: wire.VerdictOut, Text: "Not producing.", Since: "2026-12-14T03:12:00.000Z", Missed: 59,
		},
		ok + "\nProduction unknown: this member's manager is too old to say.\n": {},
	} {
		var out strings.Builder
		o := wire.Overview{Production: p, Lease: wire.Lease{Epoch: 1, Holder: "m1", SlotsLeft: 2}}
		Status(&term.Printer{Writer: &out, Now: time.Now}, o, nil)
		if !strings.HasPrefix(out.String(), want) {
			t.Errorf("got\n%s\nwant it to begin with %q", &out, want)
		}
	}
}
