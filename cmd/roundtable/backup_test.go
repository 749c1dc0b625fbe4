package main

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// TestBackupCommands: records the request and output of each backup and plan command.
func TestBackupCommands(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	s := &transcript{t: t, server: f}
	f.on("GET /cluster/backups", exampleBackups())
	f.on("GET /cluster/backups?kind=data&state=done", []wire.Backup{exampleBackup()})
	f.on("GET /cluster/backups?member=b&repository=far", []wire.Backup{})
	f.on("GET /cluster/backups/"+exampleID, exampleBackup())
	f.on("GET /cluster/backups/"+otherID, exampleBackups()[2])
	s.run("backup list")
	s.run("backup list --kind data --state done")
	s.run("backups ls --member b --repository far")
	for _, invalid := range []string{
		"list --url file:///x --kind data", "list --url file:///x --state done", "list --url file:///x --repository far",
		"list --url file:///x --member b",
		"list --key-file k", "list --env-file e", "verify " + exampleID + " --key-file k",
		"verify " + exampleID + " --env-file e", "restore " + exampleID + " --member b --key-file k",
		"verify " + exampleID + " --url file:///x --limit 1h", "verify " + exampleID + " --url file:///x --queue 1h",
		"restore " + exampleID + " --url file:///x --to /y --limit 1h", "restore " + exampleID + " --url file:///x --to /y --queue 1h",
	} {
		s.run("backup " + invalid)
	}
	s.run("backup show " + exampleID)
	s.run("backup show " + otherID)
	s.run("backup show " + exampleID + " --output yaml")
	s.run("backup show nothing")

	started := wire.Started{Operation: "71"}
	f.answer("POST /cluster/backup", http.StatusAccepted, started)
	s.run("backup create")
	s.run("backup create --kind snapshot --member c --repository far --keep 30d --limit 2h --queue 1d --output json")
	s.run("backup create --kind all")
	s.run("backup create --keep long")
	f.answer("POST /cluster/backup", http.StatusConflict,
		`{"error":{"code":"backup.refused","message":"the request was refused: b is 40 slots behind; a holds the lease","hint":"see: roundtable status"}}`)
	s.run("backup create --member b")
	f.answer("POST /cluster/backups/"+exampleID+"/verify", http.StatusAccepted, started)
	s.run("backup verify " + exampleID)
	s.run("backup verify " + exampleID + " --trial --member c")
	s.run("backup verify " + exampleID + " --trial --url file:///x")
	f.answer("POST /cluster/backups/"+exampleID+"/restore", http.StatusAccepted, started)
	s.run("backup restore " + exampleID)
	s.run("backup restore " + exampleID + " --member b")
	s.run("backup restore " + exampleID + " --member b --yes --limit 3h")
	s.run("backup restore " + exampleID + " --url file:///x")
	s.run("backup restore " + exampleID + " --url file:///x --to /y --member b")
	expired := exampleBackup()
	expired.State = fsm.BackupExpired
	f.on("DELETE /cluster/backups/"+exampleID, wire.BackupSet{Index: 80, Backup: expired})
	f.answer("DELETE /cluster/backups/"+otherID, http.StatusConflict,
		`{"error":{"code":"backup.invalid","message":"the backup cannot be used for this request: \"`+otherID+
			`\" is pinned","hint":"inspect it with: roundtable backup show"}}`)
	s.run("backup rm " + exampleID)
	s.run("backup rm " + exampleID + " " + otherID + " --yes")
	pinned := exampleBackup()
	pinned.Pinned = true
	f.on("PATCH /cluster/backups/"+exampleID, wire.BackupSet{Index: 81, Backup: pinned})
	s.run("backup pin " + exampleID + " " + exampleID)
	f.on("PATCH /cluster/backups/"+exampleID, wire.BackupSet{Index: 82, Backup: exampleBackup()})
	s.run("backup unpin " + exampleID + " --output json")
	s.run("backup set " + exampleID + " --expires 30d")
	s.run("backup set " + exampleID + " --expires retention")
	s.run("backup set " + exampleID + " --expires 2027-01-31T00:00:00Z")
	s.run("backup set " + exampleID + " --expires soon")
	s.run("backup set " + exampleID)
	f.answer("POST /cluster/backups/sweep", http.StatusAccepted, started)
	f.answer("POST /cluster/backups/scan", http.StatusAccepted, started)
	s.run("backup sweep")
	s.run("backup sweep --unknown")
	s.run("backup sweep --unknown --yes --repository far --member c")
	s.run("backup scan --repository far --queue 10m")

	daily := examplePlan()
	daily.ID, daily.Outcome, daily.Operation, daily.Reason, daily.Fired = "daily", "", "", "", ""
	daily.Skipped, daily.Try, daily.Count, daily.Why, daily.Waits = 0, 0, 0, "", ""
	daily.Action, daily.Kind, daily.Trial, daily.Cron, daily.Every, daily.Keep = "verify", "", true, "", "1d", ""
	off := daily
	off.ID, off.Disabled, off.Due, off.Every, off.Blocks, off.Member = "off", true, "", "", 172800, "c"
	f.on("GET /cluster/plans", []wire.Plan{daily, examplePlan(), off})
	f.on("GET /cluster/plans/nightly", examplePlan())
	f.on("GET /cluster/plans/off", off)
	s.run("plan list")
	s.run("plan show nightly")
	s.run("plan show off")
	s.run("plan show nothing")
	f.answer("POST /cluster/plans", http.StatusCreated, wire.PlanSet{Index: 90, Plan: examplePlan()})
	s.run("plan add nightly --every 1d")
	s.run("plan add nightly --cron @daily --kind snapshot --keep 30d --jitter 20m --blackout 30s --late 2h --retries 2 " +
		"--repository far --limit 6h")
	s.run("plan add proof --action verify --trial --blocks 172800 --member c --disabled")
	s.run("plan add tidy --action sweep --unknown --every 7d")
	s.run("plan add nightly")
	s.run("plan add nightly --every 1d --blocks 5")
	s.run("plan add nightly --every often")
	s.run("plan add nightly --every 1d --kind all")
	f.on("PATCH /cluster/plans/nightly", wire.PlanSet{Index: 91, Plan: off}, wire.PlanSet{Index: 92, Plan: examplePlan()})
	s.run("plan disable nightly")
	s.run("plan enable nightly")
	f.answer("POST /cluster/plans/nightly/run", http.StatusAccepted, started)
	s.run("plan run nightly")
	f.on("DELETE /cluster/plans/nightly", wire.Removed{Index: 93, ID: "nightly"})
	s.run("plan rm nightly")
	s.run("plan rm nightly --yes")
	golden(t, "backups", s.text.String())
}

// TestManyBackups: a batch honors Retry-After, skips backups that need no change, and continues after a refusal.
func TestManyBackups(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	done, left, gone := exampleBackup(), exampleBackup(), "20261118-033000-00000000"
	done.ID, left.Pinned = otherID, true
	f.on("GET /cluster/backups", []wire.Backup{done, left})
	free := left
	free.Pinned = false
	tries := 0
	f.reply["PATCH /cluster/backups/"+exampleID] = func() (int, any) {
		if tries++; tries <= 2 {
			return http.StatusTooManyRequests,
				`{"error":{"code":"rate_limited","message":"at most 20 changes a second are taken from sandbox","hint":"ask again in a second"}}`
		}
		return http.StatusOK, wire.BackupSet{Index: 82, Backup: free}
	}
	f.answer("PATCH /cluster/backups/"+gone, http.StatusNotFound,
		`{"error":{"code":"backup.unknown","message":"no such backup: \"`+gone+`\"","hint":"list them with: roundtable backup list"}}`)
	begun := time.Now()
	code, out, errs := command("backup", "unpin", otherID, gone, exampleID, "--server", f.URL)
	want := "backup " + otherID + " is no longer pinned\nbackup " + exampleID + " is no longer pinned\n"
	if code != exit.Failed || out != want ||
		errs != "cluster: demo\nerror: no such backup: \""+gone+
			"\" [backup.unknown]\nhint: list them with: roundtable backup list\n" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if took := time.Since(begun); tries != 3 || took < 2*time.Second {
		t.Errorf("%d attempts in %s despite Retry-After: 1", tries, took)
	}
}

// TestBackupProgress: covers a backup's progress and result, and its rendering in the list, alone and in status.
func TestBackupProgress(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.answer("POST /cluster/backup", http.StatusAccepted, wire.Started{Operation: "71"})
	f.on("GET /cluster/operations/71", exampleTask()...)
	code, out, errs := command("backup", "create", "--wait", "--server", f.URL)
	if code != exit.OK || out != "operation 71 started\nbackup 71 done: "+exampleID+": 812 MB stored, 34.5 GB in 10.00 s\n" {
		t.Errorf("exit %d: %q", code, out)
	}
	golden(t, "backup-progress", errs)

	f.on("GET /cluster/operations/71", exampleTask()...)
	code, shown := newTerminal(t, 24, 100).run(map[string]string{"TERM": "xterm"}, "backup", "create", "--wait", "--server", f.URL)
	if code != exit.OK || !strings.Contains(shown, "prepare  b  █████░░░░░░░░░░░░░░░  25 %  1.2 of 4.8 GB") ||
		!strings.Contains(shown, "backup 71   42 %  copy b: the node is stopped") {
		t.Errorf("exit %d: %q", code, shown)
	}

	failed := exampleTask()[3].(wire.Operation)
	failed.Outcome, failed.Reason, failed.Message, failed.Step = fsm.Failed, "b: the bucket is not there",
		"failed: b: the bucket is not there", ""
	failed.Steps[3].Parts = []wire.Part{{Member: "b", Percent: 50, Fault: "the bucket is not there", Ended: "2026-11-21T12:00:08.000Z"}}
	f.on("GET /cluster/operations/71", failed)
	code, _, errs = command("backup", "create", "--wait", "--server", f.URL)
	if want := "error: backup 71 failed at step \"store\": b: the bucket is not there\nhint: see: " +
		"roundtable operations 71\n"; code != exit.Failed || !strings.HasSuffix(errs, want) {
		t.Errorf("exit %d: %s", code, errs)
	}

	restore, verify, sweep := exampleTask()[0].(wire.Operation), exampleTask()[0].(wire.Operation), exampleTask()[0].(wire.Operation)
	restore.Kind, restore.Member, restore.Auto, restore.Copies = "restore", "c", true, ""
	verify.Kind, verify.Trial, verify.Plan, verify.Copies = "verify", true, "proof", ""
	sweep.Kind, sweep.Unknown, sweep.Copies = "sweep", true, ""
	var text strings.Builder
	f.on("GET /cluster/operations", append([]any{restore, verify, sweep}, exampleTask()[4]))
	_, out, _ = command("operations", "--server", f.URL)
	text.WriteString(out)
	f.on("GET /cluster/operations/71", exampleTask()[2])
	_, out, _ = command("operations", "71", "--server", f.URL)
	text.WriteString("\n" + out)
	canceling := exampleTask()[2].(wire.Operation)
	canceling.Canceling, canceling.Message = true, "copy b: the node is stopped; it stops when the node is back, canceled"
	f.answer("DELETE /cluster/operations/71", http.StatusAccepted, canceling)
	_, out, _ = command("operations", "cancel", "71", "--server", f.URL)
	text.WriteString("\n" + out)
	o := exampleOverview()
	o.Operations = []wire.Operation{exampleTask()[2].(wire.Operation)}
	o.Backups = []wire.BackupStanding{
		{
			Repository: "default", Kind: "data", Last: exampleID, LastAt: "2026-11-21T03:41:30.000Z", AgeSeconds: 29910,
			Good: 12, Stored: 81_000_000_000, Running: []string{otherID}, Damaged: []string{"x"}, Verified: "2026-11-21T06:00:00.000Z",
		},
		{Repository: "far", Kind: "snapshot", AgeSeconds: -1, Failed: "y", Fault: "no room"},
	}
	f.on("GET /cluster", o)
	_, out, _ = command("status", "--server", f.URL)
	text.WriteString("\n" + out)
	golden(t, "backup-operations", text.String())
}

// TestRestorePrompt: the prompt names the member and the backup, and nothing is sent without a yes.
func TestRestorePrompt(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	f.on("GET /cluster/backups/"+exampleID, exampleBackup())
	f.answer("POST /cluster/backups/"+exampleID+"/restore", http.StatusAccepted, wire.Started{Operation: "71"})
	for typed, code := range map[string]int{"y\n": exit.OK, "n\n": exit.Failed} {
		f.requests = nil
		tty := newTerminal(t, 24, 200).typed(t, typed)
		got, shown := tty.run(nil, "backup", "restore", exampleID, "--member", "b", "--server", f.URL)
		if got != code || !strings.Contains(shown, "Replace the data of b's node with "+exampleID+
			": data of block 412345678, made ") || !strings.Contains(shown, "moved aside. [y/N]") {
			t.Errorf("%q: exit %d: %q", typed, got, shown)
		}
		if posted := f.changed(); posted != (code == exit.OK) {
			t.Errorf("%q: the restore was requested: %v", typed, posted)
		}
	}
}

var keyShape = regexp.MustCompile(`^age1pq1[a-z0-9]{1000}[a-z0-9]+\n$`)

// TestKeygen: the key file is private and never overwritten, and only the public key is printed.
func TestKeygen(t *testing.T) {
	noLeaks(t)
	file := filepath.Join(t.TempDir(), "backup.key")
	code, out, errs := command("backup", "keygen", file)
	text, err := os.ReadFile(file)
	must(t, err)
	info, _ := os.Stat(file)
	if code != exit.OK || !keyShape.MatchString(out) || info.Mode().Perm() != 0o600 ||
		!strings.Contains(string(text), "AGE-SECRET-KEY-") || strings.Contains(out+errs, "SECRET") {
		t.Errorf("exit %d: %q, %s %s: %s", code, out, errs, info.Mode(), text)
	}
	code, out, errs = command("backup", "keygen", file)
	if again, _ := os.ReadFile(file); code != exit.Failed || out != "" ||
		!strings.Contains(errs, file+" already exists\nhint: nothing was changed") || !bytes.Equal(again, text) {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if code, _, _ = command("backup", "keygen", filepath.Join(file, "x")); code != exit.Failed {
		t.Errorf("exit %d", code)
	}
}

// storeBackup backs up a new directory like a manager's worker does, and returns the directory.
func storeBackup(t *testing.T, r worker.Repository, id string) string {
	t.Helper()
	dir := t.TempDir()
	for name, size := range map[string]int{"blocks/blocks.log": 3 << 20, "state/shared_memory.bin": 1 << 20, "snapshots/x.bin": 100} {
		writeFile(t, filepath.Join(dir, name), strings.Repeat(id, size/len(id)))
	}
	source := &backup.Source{
		Dir: dir, Meta: backup.Meta{Kind: "data", Cluster: "demo", ChainID: strings.Repeat("c", 64), Member: "b",
			NodeVersion: "v1.2.2", Head: 1000, LIB: 998, Created: testNow.UnixMilli() - 3_600_000},
	}
	for _, job := range []worker.Job{{Do: worker.DoBackup, Source: source, Create: true}, {Do: worker.DoReadback}, {Do: worker.DoCommit}} {
		job.Repository, job.ID = r, id
		if err := runJob(t.Context(), job, func(worker.Line) {}); err != nil {
			t.Fatalf("%s: %v", job.Do, err)
		}
	}
	return dir
}

// TestWithoutManager: lists, verifies and restores from a real repository, with and without encryption.
func TestWithoutManager(t *testing.T) {
	noLeaks(t)
	key, _, err := worker.NewKey(testNow)
	must(t, err)
	keyFile := writeFile(t, filepath.Join(t.TempDir(), "key"), string(key))
	for _, tc := range []struct{ name, key, keyFile string }{{"plain", "", ""}, {"encrypted", string(key), keyFile}} {
		t.Run(tc.name, func(t *testing.T) {
			folder := t.TempDir()
			url := "file://" + folder
			source := storeBackup(t, worker.Repository{URL: url, Key: tc.key}, exampleID)
			run := func(want int, args ...string) (stdout, stderr string) {
				t.Helper()
				args = append([]string{"backup"}, append(args, "--url", url)...)
				if tc.keyFile != "" {
					args = append(args, "--key-file", tc.keyFile)
				}
				code, out, errs := command(args...)
				if code != want || strings.Contains(out+errs, "SECRET") {
					t.Fatalf("%v: exit %d: %s%s", args, code, out, errs)
				}
				return out, errs
			}
			out, _ := run(exit.OK, "list")
			for _, want := range []string{exampleID, "data", "demo", "1000", "1 h ago", "v1.2.2", " cccccccc\n"} {
				if !strings.Contains(out, want) {
					t.Errorf("no %q in %s", want, out)
				}
			}
			out, _ = run(exit.OK, "list", "--output", "json")
			var list []backup.Info
			if err := json.Unmarshal([]byte(out), &list); err != nil || len(list) != 1 || list[0].Meta.Head != 1000 {
				t.Errorf("%v %s", err, out)
			}
			if out, _ = run(exit.OK, "verify", exampleID); out != "backup "+exampleID+" is intact\n" {
				t.Errorf("%q", out)
			}
			to := filepath.Join(t.TempDir(), "data")
			if out, _ = run(exit.OK, "restore", exampleID, "--to", to); !strings.HasPrefix(out,
				"backup "+exampleID+" is in "+to+": 3 files, 4.0 MiB, block 1000 of chain cccc") {
				t.Errorf("%q", out)
			}
			sameFolder(t, source, to)
			if _, errs := run(exit.Failed, "restore", exampleID, "--to", to); !strings.Contains(errs,
				"hint: empty the folder, or name another one") {
				t.Error(errs)
			}
			if _, errs := run(exit.Failed, "verify", "nothing"); !strings.Contains(errs, "hint:") {
				t.Error(errs)
			}

			// A manifest that cannot be read does not hide the others.
			torn := filepath.Join(folder, "manifests", "torn")
			writeFile(t, torn, "x")
			out, errs := run(exit.Failed, "list")
			if !strings.Contains(out, exampleID) || !strings.Contains(errs, "error: backup torn is damaged: ") || !strings.Contains(errs, "hint: ") {
				t.Errorf("%s%s", out, errs)
			}
			out, errs = run(exit.Failed, "list", "--output", "json")
			if err := json.Unmarshal([]byte(out), &list); err != nil || len(list) != 1 || !strings.Contains(errs, "torn") {
				t.Errorf("%v %s%s", err, out, errs)
			}
			must(t, os.Remove(torn))

			// Both verify and restore detect a flipped bit.
			flipBit(t, filepath.Join(folder, "packs", exampleID))
			_, errs = run(exit.Failed, "verify", exampleID)
			if !strings.Contains(errs, "error: ") || !strings.Contains(errs, "damaged") {
				t.Error(errs)
			}
			run(exit.Failed, "restore", exampleID, "--to", filepath.Join(t.TempDir(), "other"))
		})
	}
	folder := t.TempDir()
	storeBackup(t, worker.Repository{URL: "file://" + folder, Key: string(key)}, exampleID)
	if code, _, errs := command("backup", "list", "--url", "file://"+folder); code != exit.Failed ||
		!strings.Contains(errs, "hint: ") || !strings.Contains(errs, "key") {
		t.Errorf("without its key: exit %d: %s", code, errs)
	}
	if code, _, errs := command("backup", "list", "--url", "file://"+folder, "--key-file",
		"/nowhere"); code != exit.Usage || !strings.Contains(errs, "--key-file") {
		t.Errorf("exit %d: %s", code, errs)
	}
	if code, _, errs := command("backup", "list", "--url", "file://"+t.TempDir()); code != exit.Failed ||
		!strings.Contains(errs, "no repository") {
		t.Errorf("an empty folder: exit %d: %s", code, errs)
	}
	if code, _, errs := command("backup", "list", "--url", "s3://user:pa55word@bucket/x"); code != exit.Failed ||
		strings.Contains(errs, "pa55word") {
		t.Errorf("a password in a URL: exit %d: %s", code, errs)
	}
}

// sameFolder checks that two directories have the same files.
func sameFolder(t *testing.T, want, got string) {
	t.Helper()
	files := map[string]bool{}
	for _, dir := range []string{want, got} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				name, _ := filepath.Rel(dir, path)
				files[name] = true
			}
			return err
		})
		must(t, err)
	}
	if len(files) != 3 {
		t.Errorf("%v", files)
	}
	for name := range files {
		a, _ := os.ReadFile(filepath.Join(want, name))
		b, _ := os.ReadFile(filepath.Join(got, name))
		if !bytes.Equal(a, b) || len(a) == 0 {
			t.Errorf("%s has %d bytes, not the same %d", name, len(b), len(a))
		}
	}
}

// flipBit changes one bit in the middle of the first pack.
func flipBit(t *testing.T, folder string) {
	t.Helper()
	files, err := os.ReadDir(folder)
	if err != nil || len(files) == 0 {
		t.Fatalf("%v %v", files, err)
	}
	file := filepath.Join(folder, files[0].Name())
	text, err := os.ReadFile(file)
	must(t, err)
	text[len(text)/2] ^= 1
	must(t, os.Chmod(file, 0o600))
	must(t, os.WriteFile(file, text, 0o600))
}

// TestBackupCheck: covers usable repositories and each kind of problem.
func TestBackupCheck(t *testing.T) {
	noLeaks(t)
	home, good, empty := t.TempDir(), t.TempDir(), t.TempDir()
	storeBackup(t, worker.Repository{URL: "file://" + good}, exampleID)
	url := "file://" + good
	code, out, errs := command("backup", "check", "--url", url)
	if code != exit.OK || !strings.Contains(out, "store      writes, reads, lists and deletes\n") ||
		!strings.Contains(out, "repository 1 backup in it\n") || !strings.Contains(out, "encrypted  no\n") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if code, out, _ = command("backup", "check", "--url", "file://"+empty); code != exit.OK ||
		!strings.Contains(out, "repository empty: the first backup creates the repository") {
		t.Errorf("exit %d: %s", code, out)
	}
	if files, err := os.ReadDir(empty); err != nil || len(files) > 1 {
		t.Errorf("it left %v %v", files, err)
	}
	for _, invalid := range [][]string{{"--key-file", "k"}, {"far", "--env-file", "e"}, {"far", "--url", url}} {
		if code, _, errs = command(append([]string{"backup", "check"}, invalid...)...); code != exit.Usage ||
			!strings.Contains(errs, "--url") || !strings.Contains(errs, "hint: ") {
			t.Errorf("%q: exit %d: %s", invalid, code, errs)
		}
	}
	env := filepath.Join(home, "env")
	writeFile(t, env, "AWS_REGION=x\n")
	if code, out, errs = command("backup", "check", "--url", url, "--env-file", env); code != exit.OK ||
		!strings.Contains(out, "unused     ") || !strings.Contains(out, "AWS_REGION") {
		t.Errorf("a variable without effect: exit %d: %s%s", code, out, errs)
	}
	key := filepath.Join(home, "backup.key")
	if code, _, errs = command("backup", "keygen", key); code != exit.OK {
		t.Fatal(errs)
	}
	if code, out, errs = command("backup", "check", "--url", url, "--key-file", key); code != exit.Failed ||
		!strings.Contains(out, "problem    ") || !strings.Contains(errs, "1 repository cannot be used") {
		t.Errorf("a key for a repository that is not encrypted: exit %d: %s%s", code, out, errs)
	}
	writeFile(t, filepath.Join(home, "config.toml"),
		"[manager]\nid = \"b\"\n[backup]\nrepository = \"near\"\n[backup.repositories.near]\nurl = \""+url+
			"\"\n[backup.repositories.far]\nurl = \"file:///nowhere/at/all\"\n")
	code, out, errs = command("backup", "check", "--home", home, "--output", "json")
	var views []repositoryCheck
	if err := json.Unmarshal([]byte(out), &views); err != nil || code != exit.Failed || len(views) != 2 {
		t.Fatalf("exit %d: %v %s%s", code, err, out, errs)
	}
	if views[0].Repository != "near" || views[0].Backups != 1 || views[0].Problem != "" || views[1].Problem == "" || views[1].Hint == "" {
		t.Errorf("%+v", views)
	}
	if code, out, _ = command("backup", "check", "near", "--home", home); code != exit.OK || !strings.HasPrefix(out, "near\n") {
		t.Errorf("exit %d: %s", code, out)
	}
	writeFile(t, filepath.Join(home, "config.toml"),
		"[manager]\nid = \"b\"\n[backup]\npre_hook = \"none\"\n[backup.repositories.near]\nurl = \""+url+"\"\n")
	if code, out, errs = command("backup", "check", "--home", home); code != exit.Failed ||
		!strings.HasPrefix(out, "near\n") || !strings.Contains(errs, "backup.pre_hook") || !strings.Contains(errs, "chmod +x") {
		t.Errorf("a hook that is not there: exit %d: %s%s", code, out, errs)
	}
	if code, _, errs = command("backup", "check", "far", "--home", home); code != exit.Usage ||
		!strings.Contains(errs, "hint: available: near") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

func TestDirectAccessNeedsNoFileOfTheLostHome(t *testing.T) {
	url := "file://" + t.TempDir()
	storeBackup(t, worker.Repository{URL: url}, exampleID)
	t.Setenv("ROUNDTABLE_CA", filepath.Join(t.TempDir(), "lost", "ca.pem"))
	for _, args := range [][]string{
		{"backup", "list", "--url", url},
		{"backup", "verify", exampleID, "--url", url, "--wait"},
		{"backup", "restore", exampleID, "--url", url, "--to", filepath.Join(t.TempDir(), "data")},
	} {
		if code, _, errs := command(args...); code != 0 {
			t.Errorf("backup %s: got exit code %d, want 0: %s", args[1], code, errs)
		}
	}
	if code, _, errs := command("backup", "restore", "--snapshot", "/snapshot.bin", "--url", url); code != 2 {
		t.Errorf("--snapshot with --url: got exit code %d, want 2: %s", code, errs)
	}
}
