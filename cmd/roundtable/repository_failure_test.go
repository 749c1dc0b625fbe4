package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/test/kit"
)

func TestBackupCheckTellsARefusalFromSilence(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code></Error>")
	}))
	defer server.Close()
	env := filepath.Join(t.TempDir(), "s3.env")
	writeFile(t, env, "AWS_ACCESS_KEY_ID=test-key-id\nAWS_SECRET_ACCESS_KEY=test-key-secret\n")
	for url, want := range map[string]string{
		"s3://bucket/repo?region=us-east-1&endpoint=" + server.URL: "store      answers, but fails the test\n",
		"file://" + filepath.Join(t.TempDir(), "unmounted"):        "store      not reached\n",
	} {
		code, out, errs := command("backup", "check", "--url", url, "--env-file", env)
		if code != exit.Failed || !strings.Contains(out, want) {
			t.Errorf("%s: got exit code %d and %s%s, want a failure with %q", url, code, out, errs, want)
		}
	}
}

func TestBackupCheckListsAMissingHookBesideABadRepository(t *testing.T) {
	home := t.TempDir()
	writeFile(t, filepath.Join(home, "config.toml"), "[manager]\nid = 'b'\n[backup]\npre_hook = 'none'\n"+
		"[backup.repositories.far]\nurl = 'file://"+filepath.Join(home, "unmounted")+"'\n")
	code, _, errs := command("backup", "check", "--home", home)
	for _, want := range []string{"1 repository cannot be used", "backup.pre_hook"} {
		if code != exit.Failed || !strings.Contains(errs, want) {
			t.Errorf("got exit code %d and %s, want a failure with %q", code, errs, want)
		}
	}
}

func TestBackupCheckRefusesAnAddedRecipient(t *testing.T) {
	key, _, keyErr := worker.NewKey(time.Now())
	_, added, addedErr := worker.NewKey(time.Now())
	if err := errors.Join(keyErr, addedErr); err != nil {
		t.Fatal(err)
	}
	keyFile := kit.WriteFile(t, filepath.Join(t.TempDir(), "backup.key"), key)
	settings := config.Repository{URL: "file://" + t.TempDir(), EncryptionKeyFile: keyFile}
	create := worker.Job{Do: worker.DoReady, Create: true, Source: &backup.Source{}}
	create.Repository = worker.Repository{URL: settings.URL, Key: string(key)}
	if err := runJob(t.Context(), create, func(worker.Line) {}); err != nil {
		t.Fatal(err)
	}
	if got := checkRepository(t.Context(), configuredRepository("far", settings)).Problem; got != "" {
		t.Fatalf("without recipients: got the problem %q, want none", got)
	}
	settings.Recipients = []string{added}
	const want = "a recipient was added"
	if got := checkRepository(t.Context(), configuredRepository("far", settings)).Problem; !strings.Contains(got, want) {
		t.Errorf("got the problem %q, want %q", got, want)
	}
}

func TestOnlyAnInterruptedRestorePromisesToResume(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for do, want := range map[string]string{
		worker.DoRestore: "are not fetched again",
		worker.DoList:    "roundtable backup check",
		worker.DoVerify:  "roundtable backup check",
	} {
		got, ok := errors.AsType[*exit.Error](repositoryFailure(ctx, worker.Job{Do: do}, &worker.Failure{}))
		if !ok || !strings.Contains(got.Hint, want) {
			t.Errorf("%s: got %#v, want %q in its hint", do, got, want)
		}
	}
}
