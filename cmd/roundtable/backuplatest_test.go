package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

func TestLatestIsTheNewestGoodBackup(t *testing.T) {
	f := newFakeAPI(t)
	bad := []wire.Backup{{ID: "4", State: fsm.BackupFailed}, {ID: "3", State: fsm.BackupDone, Suspect: true}}
	f.on("GET /cluster/backups", bad,
		append(bad, wire.Backup{ID: "2", State: fsm.BackupDone}, wire.Backup{ID: "1", State: fsm.BackupDone}))
	f.answer("POST /cluster/backups/2/restore", http.StatusAccepted, wire.Started{Operation: "71"})
	f.on("GET /cluster/members/b", wire.Member{ID: "b"})
	line := strings.Fields("backup restore latest --member b --yes --server " + f.URL)
	if code, _, errs := command(line...); code != exit.Failed || !strings.Contains(errs, "no record of a good backup") {
		t.Errorf("without a good backup: exit %d: %s", code, errs)
	}
	if out := mustRun(t, line...); !strings.Contains(out, "operation 71 started") {
		t.Error(out)
	}
}

func TestLatestSkipsWhatTheNodeCannotRead(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster/members/b", wire.Member{ID: "b", NodeVersion: "v1.2.2"})
	f.on("GET /cluster/backups", []wire.Backup{
		{ID: "2", State: fsm.BackupDone, Kind: fsm.CopiesData, NodeVersion: "v1.1.5"},
		{ID: "1", State: fsm.BackupDone, Kind: fsm.CopiesSnapshot, NodeVersion: "v1.1.5"},
	})
	f.answer("POST /cluster/backups/1/restore", http.StatusAccepted, wire.Started{Operation: "71"})
	code, _, errs := command(strings.Fields("backup restore latest --member b --yes --server " + f.URL)...)
	if code != 0 || !strings.Contains(errs, "skipping newer backups") {
		t.Errorf("got exit code %d and %q, want a restore of the older snapshot", code, errs)
	}
}

func TestLatestIsInARepositoryOfTheMember(t *testing.T) {
	for _, line := range []string{"restore latest --member b --yes", "verify latest --member b"} {
		f := newFakeAPI(t)
		f.on("GET /cluster/members/b", wire.Member{ID: "b", Backup: &wire.MemberBackup{Repositories: []string{"cloud"}}})
		f.on("GET /cluster/backups", []wire.Backup{
			{ID: "2", State: fsm.BackupDone, Repository: "disk"}, {ID: "1", State: fsm.BackupDone, Repository: "cloud"},
		})
		f.answer("POST /cluster/backups/1/"+strings.Fields(line)[0], http.StatusAccepted, wire.Started{Operation: "71"})
		code, _, errs := command(strings.Fields("backup " + line + " --server " + f.URL)...)
		if code != 0 || !strings.Contains(errs, "b does not have their repository") {
			t.Errorf("%s: got exit code %d and %q, want the older backup", line, code, errs)
		}
	}
}
