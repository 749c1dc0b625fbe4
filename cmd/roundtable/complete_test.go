package main

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

// TestCompletion: calls the hidden command that cobra's shell scripts use.
func TestCompletion(t *testing.T) {
	defer func(d time.Duration) { completionTimeout = d }(completionTimeout)
	completionTimeout = time.Minute
	noLeaks(t)
	f := newFakeAPI(t)
	list := exampleMembers()
	list[0].Home, list[1].Home = &wire.Home{Tag: "v1.2.2", RunsTag: "genesis"}, &wire.Home{RunsTag: "v1.2.2"}
	f.on("GET /cluster/members", list)
	f.on("GET /cluster/operations", []wire.Operation{exampleOperation()})
	f.on("GET /cluster/tokens", []wire.Token{{ID: "k1", Name: "alice", Role: "admin"}})
	f.on("GET /cluster/backups", []wire.Backup{exampleBackup()})
	f.on("GET /cluster/jobs", wire.JobList{Jobs: []wire.Job{rangeJob()}})
	f.on("GET /cluster/plans", []wire.Plan{examplePlan()})
	f.on("GET /cluster", wire.Overview{
		Backups: []wire.BackupStanding{
			{Repository: "default", Kind: "data"}, {Repository: "default", Kind: "snapshot"}, {Repository: "far", Kind: "data"},
		},
	})
	backups, plans := exampleID+"\tdata, done, block 412345678\n:4\n", "nightly\tbackup of data in default, cron 30 3 * * *\n:4\n"
	file := configHome(t)
	writeFile(t, file, "current = \"prod\"\n[contexts.prod]\nservers = [\""+f.URL+"\"]\n[contexts.test]\nhome = \"/h\"\n")
	members := "a\tholder\nb\tstandby\nc\tstandby\nw\twitness\n:4\n"
	for args, want := range map[string]string{
		"handoff ":                        members,
		"handoff a ":                      ":4\n",
		"handoff --to ":                   members,
		"members remove ":                 members,
		"restart ":                        members,
		"restart --member ":               members,
		"upgrade ":                        "genesis\nv1.2.2\n:4\n",
		"upgrade v1 --undo ":              "member\nall\n:4\n",
		"upgrade v1 --members ":           members,
		"members set ":                    members,
		"maintenance on --member ":        members,
		"maintenance o":                   "on\noff\n:4\n",
		"leader transfer --to ":           members,
		"operations cancel ":              "123\thandoff a -> b (safe), running\n:4\n",
		"token revoke ":                   "k1\talice, admin\n:4\n",
		"token create x --role ":          "read\noperate\nadmin\nworker\n:4\n",
		"backup show ":                    backups,
		"backup verify ":                  backups,
		"backup restore ":                 backups,
		"backup restore x --member ":      members,
		"backup rm a ":                    backups,
		"backup pin ":                     backups,
		"backup create --kind ":           "data\nsnapshot\n:4\n",
		"backup create --repository ":     "default\nfar\n:4\n",
		"backup list --state ":            "running\ndone\ndamaged\nfailed\nexpired\n:4\n",
		"job run ":                        "index\tcommand, every 120 blocks\n:4\n",
		"job logs index --member ":        members,
		"job add ":                        "toml\n:8\n",
		"plan show ":                      plans,
		"plan run ":                       plans,
		"plan disable ":                   plans,
		"plan add x --action ":            "backup\nverify\nsweep\n:4\n",
		"status --output ":                "table\njson\nyaml\n:4\n",
		"status --context ":               "prod\ntest\n:4\n",
		"context use ":                    "prod\ntest\n:4\n",
		"config get s":                    "slots\n:4\n",
		"handoff --context test --to ":    ":4\n", // no manager
		"handoff --context nowhere ":      ":4\n",
		"handoff --server 127.0.0.1:1 ":   ":4\n",
		"members promote --token x\x00y ": ":4\n",
	} {
		fields := strings.Split(args, " ")
		code, out, _ := command(append([]string{"__complete"}, fields...)...)
		if code != exit.OK || out != want {
			t.Errorf("%q: exit %d: %q, want %q", args, code, out, want)
		}
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		if code, out, errs := command("completion", shell); code != exit.OK || !strings.Contains(out, "__complete") {
			t.Errorf("%s: exit %d: %s", shell, code, errs)
		}
	}
}

// TestCompletionIsQuick: completion does not hang on an unresponsive cluster.
func TestCompletionIsQuick(t *testing.T) {
	t.Attr("ci", "timed")
	if testing.Short() {
		t.Skip("a busy machine would exceed the time limit")
	}
	noLeaks(t)
	configHome(t)
	begun := time.Now()
	code, out, _ := command("__complete", "handoff", "--server", frozen(t), "")
	if took := time.Since(begun); code != exit.OK || out != ":4\n" || took > 2*completionTimeout {
		t.Errorf("exit %d after %s: %q", code, took, out)
	}
}
