package runner

import (
	"testing"

	"roundtable/backup"
	"roundtable/backup/worker"
)

func TestProgressHasTheUnitOfItsTask(t *testing.T) {
	progress := backup.Progress{Text: "at", Done: 7, Total: 9}
	for task, want := range map[string]string{worker.DoSweep: "at 7 of 9 objects", worker.DoRestore: "at 7 B of 9 B"} {
		if got := progressText(task, progress); got != want {
			t.Errorf("%s: %q, want %q", task, got, want)
		}
	}
}
