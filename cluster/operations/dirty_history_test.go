package operations

import (
	"testing"

	"roundtable/chain/nodefiles"
	"roundtable/fsm"
)

func TestAnAutomaticRestoreMustFitTheHistory(t *testing.T) {
	s, _ := world()
	s.Backups = map[string]fsm.Backup{}
	put := func(id, copies string, head uint32) {
		of := someStored
		of.Head = head
		s.Backups[id] = fsm.Backup{ID: id, Repository: "main", State: fsm.BackupDone, Copies: copies, Of: of}
	}
	put("snapshot 20", fsm.CopiesSnapshot, 20)
	put("data 30", fsm.CopiesData, 30)
	put("snapshot 40", fsm.CopiesSnapshot, 40)
	for fit, want := range map[nodefiles.BlockRange]string{
		{From: 10, To: 40}: "snapshot 40", {From: 10, To: 39}: "snapshot 20", {From: 21, To: 39}: "", {}: "",
	} {
		got, why := planDirty(s, "b", []string{"main"}, 100, nodeLogs{History: nodefiles.History{Kinds: nodefiles.Traces, Fit: fit}})
		if got.ID != want || (why == "") != (want != "") || why == noBackup {
			t.Errorf("for %v: got the backup %q and the reason %q, want %q", fit, got.ID, why, want)
		}
	}
}
