package update

import (
	"os"
	"testing"

	"roundtable/chain"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/test/noderig"
)

func writeSafetyFile(t *testing.T, l node.Layout, content string) {
	t.Helper()
	if err := os.WriteFile(l.SafetyFile(), []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAnEmptySafetyFileIsDeletedOnlyBeforeTheFirstRecordedVote(t *testing.T) {
	keys := []string{noderig.BLSKey("a")}
	voted := noderig.SafetyFile(map[string]chain.Slot{keys[0]: 1700000000})
	for name, tc := range map[string]struct {
		movedIn, voteRecorded, wantKept bool
	}{
		"the first vote was not recorded": {},
		"the first vote was recorded":     {voteRecorded: true, wantKept: true},
		"the node brought its file":       {movedIn: true, wantKept: true},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			layout := node.Layout{Finalizers: t.TempDir()}
			start := func() *votes {
				v := noderig.Must[*votes](t)(openVotes(home))
				if err := v.prepareFirstVote(layout, keys); err != nil {
					t.Fatal(err)
				}
				return v
			}
			if tc.movedIn {
				writeSafetyFile(t, layout, voted)
			}
			v := start()
			if tc.voteRecorded {
				writeSafetyFile(t, layout, voted)
				if err := v.save(layout, keys, voteSaveSlots); err != nil {
					t.Fatal(err)
				}
			}
			writeSafetyFile(t, layout, "")
			start()
			if kept := fsutil.IsPresent(layout.SafetyFile()); kept != tc.wantKept {
				t.Errorf("the empty file is kept: got %v, want %v", kept, tc.wantKept)
			}
		})
	}
}

func TestTheFirstVoteOfEachRunIsSavedAtOnce(t *testing.T) {
	const at = chain.Slot(1700000000)
	key := noderig.BLSKey("a")
	layout := node.Layout{Finalizers: t.TempDir()}
	v := noderig.Must[*votes](t)(openVotes(t.TempDir()))
	vote := func(slot, wantSaved chain.Slot) {
		t.Helper()
		writeSafetyFile(t, layout, noderig.SafetyFile(map[string]chain.Slot{key: slot}))
		if err := v.save(layout, []string{key}, voteSaveSlots); err != nil {
			t.Fatal(err)
		}
		if got := v.keys[key].Slot; got != wantSaved {
			t.Errorf("after the vote in slot %d: got slot %d saved, want %d", slot, got, wantSaved)
		}
	}
	vote(at, at)
	v.markStart()
	vote(at+1, at+1)
	vote(at+2, at+1)
}
