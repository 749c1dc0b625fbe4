package fsm

import (
	"fmt"
	"os"
	"testing"
)

func TestARecoveryRaisesAnOldStateToTheFloor(t *testing.T) {
	for version := uint32(1); version <= EntryVersion; version++ {
		stored, err := os.ReadFile(fmt.Sprintf("testdata/v%d.snapshot", version))
		if err != nil {
			t.Fatal(err)
		}
		before, err := Unmarshal(stored)
		if err != nil {
			t.Fatal(err)
		}
		ids := before.MemberIDs()
		how := Recovery{By: ids[0], Lost: ids[1:], At: 9_000_000}
		after := before.RaisedToFloor().Recovered(how)
		if want := max(version, Floor); after.VersionInUse() != want || after.EntryVersion() != want {
			t.Errorf("version %d: %d is in use, and the record has %d", version, after.VersionInUse(), after.EntryVersion())
		}
		for id, j := range after.Jobs {
			if j.Disabled && !before.Jobs[id].Disabled {
				t.Errorf("version %d: job %s was disabled", version, id)
			}
		}
	}
}

func TestRaisingAnOldStateDoesNotShortenTheLostLog(t *testing.T) {
	const lastLine, recovery = 1_000_000, 9_000_000
	before := &State{
		Members: map[string]Member{"a": {ID: "a", EntryVersion: 8}, "b": {ID: "b", EntryVersion: 8}},
		History: []Event{{At: lastLine, Kind: "member.started"}},
	}
	after := before.RaisedToFloor().Recovered(Recovery{By: "a", Lost: []string{"b"}, At: recovery})
	if got := after.Unrecorded.Since; got != lastLine {
		t.Errorf("the gap begins at %d, want %d", got, lastLine)
	}
}
