package view

import (
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func TestNotesHaveTheirOwnMark(t *testing.T) {
	note := wire.Alert{Code: "cannot_recover", Severity: wire.Info, Text: "note"}
	warning := wire.Alert{Code: "backup_old", Severity: wire.Warning, Text: "warning"}
	warnings := slices.Repeat([]wire.Alert{warning}, maxCauses)
	for want, list := range map[string][]wire.Alert{
		"ok: nothing is wrong\ni   note\n": {note},
		"!   warning\ni   note\n":          {warning, note},
		"i   and 1 more":                   append(slices.Clip(warnings), note),
		"!   and 2 more":                   append(slices.Clip(warnings), warning, note),
	} {
		var out strings.Builder
		Alerts(&term.Printer{Writer: &out}, list, wire.VerdictProducing)
		if !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want %q in it", &out, want)
		}
	}
}
