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
		90:     {Cron: "30 3 * * *", Task: fsm.Task{Copies: fsm.CopiesSnapshot}},
		15_000: {Blocks: 172_800, Task: fsm.Task{Copies: fsm.CopiesData}},
		2220:   {Every: day},
		503:    {Every: 15 * day},
		0:      {Every: day, Task: fsm.Task{Repository: "empty"}},
	} {
		p.Name = fsm.KindVerify
		if got := monthlyDownload(state, p, now); got < want-1 || got > want+1 {
			t.Errorf("%+v: got %d bytes, want %d", p, got, want)
		}
	}
}
