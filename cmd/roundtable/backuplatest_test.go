package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/fsm"
)

func TestLatestIsTheNewestGoodBackup(t *testing.T) {
	f := newFakeAPI(t)
	bad := []wire.Backup{{ID: "4", State: fsm.BackupFailed}, {ID: "3", State: fsm.BackupDone, Suspect: true}}
	f.on("GET /cluster/backups", bad,
		append(bad, wire.Backup{ID: "2", State: fsm.BackupDone}, wire.Backup{ID: "1", State: fsm.BackupDone}))
	f.answer("POST /cluster/backups/2/restore", http.StatusAccepted, wire.Started{Operation: "71"})
	line := strings.Fields("backup restore latest --member b --yes --server " + f.URL)
	if code, _, errs := command(line...); code != exit.Failed || !strings.Contains(errs, "no good backup") {
		t.Errorf("without a good backup: exit %d: %s", code, errs)
	}
	if out := mustRun(t, line...); !strings.Contains(out, "operation 71 started") {
		t.Error(out)
	}
}
