package command

import (
	"fmt"
	"testing"
)

// Users' raft logs refer to these parts by position, so the table must never change.
func TestStoredPlaceholdersKeepTheirMeaning(t *testing.T) {
	for value, parts := range map[string][]string{
		"sftp://wax:pl%40nted@old.invalid/snapshots": {
			"sftp://wax:pl%40nted@old.invalid/snapshots", "pl@nted", "pl%40nted",
			"snapshots", "snapshots", "snapshots", "snapshots",
			"sftp://wax:pl%40nted@old.invalid/snapshots",
		},
		"https://prices.invalid/v1/bot42?region=eu&key=a+b": {
			"https://prices.invalid/v1/bot42?region=eu&key=a+b", "", "", "a b", "a+b",
			"v1", "v1", "v1", "v1", "bot42", "bot42", "42", "42",
			"https://prices.invalid/v1/bot42?region", "", "",
			"v1", "v1", "v1", "v1", "bot42", "bot42", "42", "42", "a+b",
		},
		"host=db password=swordfish": {
			"host=db password=swordfish", "swordfish",
		},
		"indexer:swordfish@tcp(db)/blocks": {
			"indexer:swordfish@tcp(db)/blocks", "", "", "", "", "", "", "indexer:swordfish@tcp(db)/blocks", "swordfish",
		},
		"# note\nTOKEN='short'\\nA_LONG_VARIABLE a-long-enough-word": {
			"TOKEN='short'", "short", "short", "A_LONG_VARIABLE a-long-enough-word", "a-long-enough-word",
		},
	} {
		r := rigIn(t.TempDir())
		r.command.Env = map[string]string{"V": value}
		e, _ := r.prepare("true")
		beyond := fmt.Sprintf("***V.%d***", len(parts)+1)
		expansions := map[string]string{"***V***": value, "***W***": "***W***", beyond: beyond}
		for i, part := range parts {
			expansions[fmt.Sprintf("***V.%d***", i+1)] = part
		}
		for placeholder, want := range expansions {
			if got := e.Placeholders("j").Replace(placeholder); got != want {
				t.Errorf("%s of %q: got %q, want %q", placeholder, value, got, want)
			}
		}
	}
}
