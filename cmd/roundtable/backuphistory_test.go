package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestARestoreSaysWhatBecomesOfTheHistory(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster/members/b", wire.Member{ID: "b", History: &wire.NodeHistory{
		Keeps: []string{"state history"}, FitsFrom: 10, FitsTo: 100, Loss: "sets the logs aside",
	}})
	list := []wire.Backup{
		{ID: "beyond", State: fsm.BackupDone, Kind: fsm.CopiesSnapshot, Head: 101},
		{ID: "data", State: fsm.BackupDone, Kind: fsm.CopiesData, Head: 100},
		{ID: "fits", State: fsm.BackupDone, Kind: fsm.CopiesSnapshot, Head: 100},
	}
	f.on("GET /cluster/backups", list)
	for _, b := range list {
		f.on("GET /cluster/backups/"+b.ID, b)
		f.answer("POST /cluster/backups/"+b.ID+"/restore", http.StatusAccepted, wire.Started{Operation: "71"})
	}
	const warning = "warning: this restore shortens the history of b (state history): it sets the logs aside"
	for args, want := range map[string]string{
		"beyond --accept-history-loss": warning + "; a snapshot of a block from 10 to 100 would keep it",
		"data --accept-history-loss":   warning,
		"fits --replace-history":       warning,
		"fits":                         "only the state is replaced",
		"latest":                       "the latest good backup is fits",
	} {
		code, _, got := command(strings.Fields("backup restore " + args + " --member b --yes --server " + f.URL)...)
		if code != 0 || !strings.Contains(got, want) {
			t.Errorf("restore %s: got exit code %d and %q, want 0 and %q", args, code, got, want)
		}
	}
	code, _, got := command(strings.Fields("backup restore beyond --member b --yes --server " + f.URL)...)
	if code != 1 || !strings.Contains(got, "add --accept-history-loss") {
		t.Errorf("with only --yes: got exit code %d and %q, want a refusal that names the flag", code, got)
	}
}
