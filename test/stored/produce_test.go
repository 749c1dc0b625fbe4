package stored

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/manager"
	"roundtable/test/box"
	"roundtable/test/kit"
)

const patience = 2 * time.Minute

// TestEveryReleaseProduces starts today's manager on each release's homes, as an operator would who has stopped all
// members and replaced the program.
func TestEveryReleaseProduces(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	forEachRelease(t, func(t *testing.T, commit string) {
		box.WatchStalls(t)
		r := unpack(t, commit, claimFolder(t, commit))
		must(t, os.Symlink(filepath.Join(built, "simnodeos"), r.path("simnodeos")))
		must(t, os.Symlink(filepath.Join(built, "simnodeos"), r.path("nodeos")))
		hasLog := kit.Exists(t, r.path("m1", "log"))
		// Certificates, tokens and backups expire, and plans fall due, so the clocks continue from the freezing.
		must(t, clock.Write(r.path("clock"), time.Until(r.Frozen.Add(time.Minute)), 0))
		signedBefore := len(r.signatures(t))
		for _, home := range r.homes() {
			r.start(t, home)
		}
		r.awaitProduction(t, signedBefore)

		for _, home := range r.homes() {
			r.checkAnswers(t, home)
		}
		r.useTokens(t)
		if hasLog {
			r.checkLog(t)
		}
		if r.EntryVersion >= attachSince {
			r.awaitHealth(t, "attached", "holder")
		}
		if r.EntryVersion >= jobsSince {
			r.runJobs(t)
			r.resumeStream(t)
		}
		if r.EntryVersion >= exportSince {
			r.command(t, kit.ReadFile(t, r.path("settings.export")), "m2", "home", "import", "--dry-run")
		}
		r.runPlan(t, "weekly")
		r.runPlan(t, "snapshots")
		r.awaitRecord(t)

		r.awaitProduction(t, len(r.signatures(t)))
		if doubles := drill.Doubles(r.signatures(t)); len(doubles) > 0 {
			t.Errorf("signed twice: %+v", doubles)
		}
	})
}

// claimFolder returns the empty folder in which freeze.sh ran the release, since homes record their paths. It waits
// while another process tests that release, which also keeps their addresses apart.
func claimFolder(t *testing.T, commit string) string {
	t.Helper()
	dir := "/tmp/roundtable-stored-" + commit
	lock, err := os.OpenFile(dir+".lock", os.O_RDONLY, 0)
	if errors.Is(err, os.ErrNotExist) { // O_CREATE is refused for another user's file in /tmp
		lock, err = os.OpenFile(dir+".lock", os.O_RDONLY|os.O_CREATE, 0o644)
	}
	must(t, err)
	t.Cleanup(func() { must(t, lock.Close()) })
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	must(t, os.RemoveAll(dir))
	must(t, os.Mkdir(dir, 0o700))
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

func (r release) program(ctx context.Context, home string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), append(args, "--home", r.path(home))...)
	cmd.Env = append(os.Environ(), manager.EnvClock+"="+r.path("clock"))
	return cmd
}

// start runs a home's manager until the test ends.
func (r release) start(t *testing.T, home string) {
	t.Helper()
	log, err := os.Create(r.path(home + ".log"))
	must(t, err)
	defer log.Close()
	cmd := r.program(t.Context(), home, "run")
	cmd.Stderr = log
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = patience
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); !errors.Is(err, context.Canceled) {
			t.Errorf("the manager of %s: got %v, want it to run until it is stopped", home, err)
		}
		if t.Failed() {
			t.Logf("the log of %s:\n%s", home, kit.ReadFile(t, log.Name()))
		}
	})
}

// command runs a command that must succeed, and returns its output.
func (r release) command(t *testing.T, input, home string, args ...string) string {
	t.Helper()
	cmd := r.program(t.Context(), home, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

// api returns a client for a home's socket.
func (r release) api(t *testing.T, home string) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Servers: []string{"unix://" + r.path(home, "api.sock")}, Timeout: patience})
	must(t, err)
	return c
}

func (r release) signatures(t *testing.T) []drill.Signature {
	t.Helper()
	ledger, err := drill.ReadLedgers(r.path("m?", "ledger.jsonl"))
	must(t, err)
	return ledger
}

// awaitProduction waits until more blocks were signed, and until all nodes follow and the cluster is idle.
func (r release) awaitProduction(t *testing.T, signedBefore int) {
	t.Helper()
	box.Eventually(t, patience, "new blocks", func(context.Context) error {
		if signed := len(r.signatures(t)) - signedBefore; signed < 6 {
			return fmt.Errorf("only %d were signed", signed)
		}
		return nil
	})
	for _, home := range r.homes() {
		r.awaitHealth(t, home, "synced")
	}
	api := r.api(t, "m1")
	box.Eventually(t, patience, "a fit standby, and no operation", func(ctx context.Context) error {
		o, err := api.Overview(ctx)
		if err != nil {
			return err
		}
		isFitStandby := func(m wire.Member) bool { return m.Role == wire.RoleStandby && m.Fit }
		if len(o.Operations) > 0 || !slices.ContainsFunc(o.Members, isFitStandby) {
			return fmt.Errorf("the operations are %+v, and the members %+v", o.Operations, o.Members)
		}
		return nil
	})
}

func (r release) awaitHealth(t *testing.T, home, role string) {
	t.Helper()
	box.Eventually(t, patience, home+" is "+role, func(ctx context.Context) error {
		if out, err := r.program(ctx, home, "healthcheck", "--role", role).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// checkLog checks that a member still shows what the released program logged when it founded the cluster.
func (r release) checkLog(t *testing.T) {
	t.Helper()
	line, _, _ := strings.Cut(kit.ReadFile(t, r.path("m1", "log", "recent.jsonl")), "\n")
	var first struct {
		At time.Time `json:"at"`
	}
	must(t, json.Unmarshal([]byte(line), &first))
	out := r.command(t, "", "m1", "logs", "m1", "--lines", "5000", "--source", "manager", "--output", "json")
	if !first.At.Before(r.Frozen) || !strings.Contains(out, wire.FormatTime(first.At)) {
		t.Errorf("got the log %.500s, want it to begin at %v, before the freezing", out, first.At)
	}
}

// checkAnswers compares a member's answers with those that the released program gave.
func (r release) checkAnswers(t *testing.T, home string) {
	t.Helper()
	// These fields describe the moment, not what was stored. Finalizing gives a plan the default retry.
	ignored := map[string][]string{
		"tokens":  nil,
		"backups": nil,
		"config":  {"rollout", "pending", "waiting"},
		"plans":   {"waits", "tries"},
	}
	if r.EntryVersion >= jobsSince {
		ignored["jobs"] = []string{"waits", "unconfined"}
	}
	for name, fields := range ignored {
		answer, err := r.api(t, home).Do(t.Context(), http.MethodGet, "/cluster/"+name, nil)
		must(t, err)
		var got json.RawMessage
		must(t, answer.Decode(&got))
		checkKept(t, home+"/"+name, got, reported[json.RawMessage](t, r, home+"/"+name), fields...)
	}
	if slices.Contains(members, home) {
		overlay := strings.TrimSpace(reported[wire.ClusterConfig](t, r, home+"/config").Overlay)
		if !strings.Contains(kit.ReadFile(t, r.path(home, "node", "config", "config.ini")), overlay) {
			t.Errorf("the node of %s runs without the overlay %q", home, overlay)
		}
	}
}

// tlsConfig trusts the cluster's CA, as a client did at the freezing.
func (r release) tlsConfig(t *testing.T) *tls.Config {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(kit.ReadFile(t, r.path("m1", "tls", "ca.pem"))))
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13, Time: func() time.Time { return r.Frozen }}
}

// useTokens checks that each token is accepted, and that only an admin's may list the tokens.
func (r release) useTokens(t *testing.T) {
	t.Helper()
	server := reported[[]wire.Member](t, r, "m1/members")[0].API
	for _, token := range reported[[]wire.Token](t, r, "m1/tokens") {
		c, err := client.New(client.Config{
			Servers: []string{server}, Token: r.token(t, token.Name), TLS: r.tlsConfig(t), Timeout: patience,
		})
		must(t, err)
		_, err = c.Members(t.Context())
		must(t, err)
		_, err = c.Tokens(t.Context())
		checkEqual(t, "the token "+token.Name+" may list tokens", err == nil, token.Role == fsm.RoleAdmin)
	}
}

// runJobs runs an action and a command once more.
func (r release) runJobs(t *testing.T) {
	t.Helper()
	for _, before := range reported[wire.JobList](t, r, "m1/jobs").Jobs {
		if before.Definition.After != "" {
			continue
		}
		r.command(t, "", "m1", "job", "run", before.ID)
		job, err := r.api(t, "m1").Job(t.Context(), before.ID)
		must(t, err)
		checkEqual(t, "the runs of "+before.ID, job.Counts.Done, before.Counts.Done+1)
	}
}

// runPlan lets a plan add a backup to a stored repository.
func (r release) runPlan(t *testing.T, id string) {
	t.Helper()
	r.awaitProduction(t, 0)
	r.command(t, "", "m1", "plan", "run", id, "--wait")
	list, err := r.api(t, "m1").Backups(t.Context(), client.BackupFilter{State: "done"})
	must(t, err)
	if !slices.ContainsFunc(list, func(b wire.Backup) bool { return b.Plan == id }) {
		t.Errorf("got the backups %+v, want one of the plan %s", list, id)
	}
}
