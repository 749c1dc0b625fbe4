package api

import (
	"testing"

	"roundtable/fsm"
)

func TestMonthlyDownload(t *testing.T) {
	const day = 24 * 3_600_000
	state := fsm.New()
	state.Backups = map[string]fsm.Backup{
		"d": {ID: "d", Copies: fsm.CopiesData, State: fsm.BackupDone, Of: fsm.BackupContents{Data: 900, Stored: 10}},
		"s": {ID: "s", Copies: fsm.CopiesSnapshot, State: fsm.BackupDone, Of: fsm.BackupContents{Data: 9, Stored: 3}},
	}
	state.Series = []fsm.BackupSeries{{Copies: fsm.CopiesData, Retained: 490}}
	for want, p := range map[int64]fsm.Plan{
		270:    {Cron: "30 3 * * *", Task: fsm.Task{Copies: fsm.CopiesSnapshot}},
		15_000: {Blocks: 172_800, Task: fsm.Task{Copies: fsm.CopiesData}},
		2374:   {Every: day},
		509:    {Every: 15 * day},
		0:      {Every: day, Task: fsm.Task{Repository: "empty"}},
	} {
		p.Name = fsm.KindVerify
		if got := monthlyDownload(state, p, now); got < want-1 || got > want+1 {
			t.Errorf("%+v: got %d bytes, want %d", p, got, want)
		}
	}
}

func TestAVerificationReadsAWholeSnapshot(t *testing.T) {
	snapshot := func(id string, created, stored int64) fsm.Backup {
		of := fsm.BackupContents{Data: 900, Stored: stored}
		return fsm.Backup{ID: id, Copies: fsm.CopiesSnapshot, State: fsm.BackupDone, Created: created, Of: of}
	}
	state := fsm.New()
	state.Backups = map[string]fsm.Backup{"a": snapshot("a", 1, 300), "b": snapshot("b", 2, 20), "c": snapshot("c", 3, 20)}
	monthly := fsm.Plan{Name: fsm.KindVerify, Every: month.Milliseconds()}
	if got := monthlyDownload(state, monthly, now); got != 300 {
		t.Errorf("got %d bytes, want the 300 of the first snapshot", got)
	}
	delete(state.Backups, "a")
	state.Series = []fsm.BackupSeries{{Copies: fsm.CopiesSnapshot, Retained: 280}}
	if got := monthlyDownload(state, monthly, now); got != 300 {
		t.Errorf("after the first has expired: got %d bytes, want 300", got)
	}
}
