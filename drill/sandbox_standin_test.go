package drill

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/test/kit"
)

// TestOneProgram: a lone copy of roundtable runs a cluster with its nodes and prints how to use it. The sandbox
// distinguishes a node from its manager and the manager's workers, which run the same file.
func TestOneProgram(t *testing.T) {
	built := kit.BuildPrograms(t, "cmd/roundtable")
	text, err := os.ReadFile(filepath.Join(built, "roundtable"))
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "roundtable")
	if err := os.WriteFile(program, text, 0o700); err != nil {
		t.Fatal(err)
	}
	s, err := NewSandbox(Options{Dir: t.TempDir(), Roundtable: program, Managers: 1, Versions: true, Secure: true})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	out, printed := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- s.Show(ctx, printed, 0, func(_ context.Context, servers []string) (string, error) {
			return "the page of " + strings.Join(servers, ","), nil
		})
		_ = printed.Close()
	}()
	lines := bufio.NewScanner(out)
	until := func(end string) string {
		t.Helper()
		var all strings.Builder
		for lines.Scan() {
			all.WriteString(lines.Text() + "\n")
			if strings.Contains(lines.Text(), end) {
				return all.String()
			}
		}
		t.Fatalf("%q was not printed: %v\n%s", end, <-ended, &all)
		return ""
	}
	home := filepath.Join(s.Dir, "m1")
	intro := until("ends it")
	for _, want := range []string{
		"the page of unix://" + home + "/api.sock\n", "alias roundtable=" + program + "\n", "export ROUNDTABLE_SERVER=127.0.0.1:",
		"export ROUNDTABLE_CA=" + home + "/tls/ca.pem\n", "export ROUNDTABLE_TOKEN_FILE=" + s.Dir + "/admin.token\n", "roundtable handoff --wait\n",
	} {
		if !strings.Contains(intro, want) {
			t.Errorf("not printed: %s", want)
		}
	}
	m := s.Members[0]
	pid, err := s.NodePID(m)
	if err != nil {
		t.Fatal(err)
	}
	if isStandIn(m.PID()) || !isStandIn(pid) {
		t.Errorf("taken for the stand-in: the manager %v, its node %v", isStandIn(m.PID()), isStandIn(pid))
	}
	if err := s.KillNode(ctx, m); err != nil {
		t.Fatal(err)
	}
	if err := s.Settle(ctx); err != nil {
		t.Errorf("after a kill of the node: %v", err)
	}
	if err := s.KillManager(m); err != nil {
		t.Fatal(err)
	}
	if notice := until("run --home"); !strings.Contains(notice, "m1 exited: signal: killed") || !strings.Contains(notice, program+" run --home "+home) {
		t.Errorf("the end of a manager: %s", notice)
	}
	cancel()
	for lines.Scan() {
		t.Errorf("printed at the end: %s", lines.Text())
	}
	if err := <-ended; err != nil {
		t.Errorf("at the end: %v", err)
	}
}

func TestScenariosFor(t *testing.T) {
	if got := ScenariosFor(""); !slices.Equal(got, Scenarios()) {
		t.Errorf("the stand-in: %v", got)
	}
	if got := ScenariosFor("/usr/bin/nodeos"); !slices.Contains(got, "handoff") || slices.Contains(got, "disk-full") {
		t.Errorf("a real nodeos: %v", got)
	}
}

func TestASandboxDoesNotOverwriteAnother(t *testing.T) {
	options := Options{Dir: t.TempDir(), Managers: 1}
	if _, err := NewSandbox(options); err != nil {
		t.Fatal(err)
	}
	keyFile := filepath.Join(options.Dir, "producer.key")
	key := kit.ReadFile(t, keyFile)
	if _, err := NewSandbox(options); err == nil || !strings.Contains(err.Error(), "already has a producer.key") {
		t.Errorf("a second sandbox in the same folder: got %v, want a refusal", err)
	}
	if kit.ReadFile(t, keyFile) != key {
		t.Error("the second sandbox replaced the key of the first")
	}
}

func TestASandboxCanBeRetriedAfterAFailedSetup(t *testing.T) {
	options := Options{Dir: t.TempDir(), Managers: 1, Producers: 3, Profile: "mistyped"}
	if _, err := NewSandbox(options); err == nil {
		t.Fatal("got no error for an unknown profile, want one")
	}
	options.Profile = ""
	if _, err := NewSandbox(options); err != nil {
		t.Errorf("with corrected options: got %v, want a sandbox", err)
	}
}

func TestASandboxDoesNotOverwriteAnOperatorsFiles(t *testing.T) {
	for _, name := range []string{"finalizer.key", "unregprod.key", "jobs.d/jobs.key", "admin.token", "genesis.json"} {
		options := Options{Dir: t.TempDir(), Managers: 1, Producers: 3}
		file := filepath.Join(options.Dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte("the only copy"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := NewSandbox(options); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
		if kit.ReadFile(t, file) != "the only copy" {
			t.Errorf("%s: got a new file, want the operator's", name)
		}
	}
}
