package test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
)

// recovers runs `roundtable recover` on a member's home and returns its exit code and complete output.
func (b *sandbox) recovers(m *drill.Member, args ...string) (int, string) {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), append([]string{"recover", "--home", m.Home, "--clock-checked"}, args...)...)
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		b.T.Fatalf("%v: %v", cmd.Args, err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// ended waits until a manager that must not continue has exited, and expects a text in the last lines of its log.
func (b *sandbox) ended(m *drill.Member, within time.Duration, text string) {
	b.T.Helper()
	b.Eventually(within, m.ID+" ends", func(context.Context) error {
		if m.Running() {
			return errors.New("it runs")
		}
		return nil
	})
	log, err := os.ReadFile(filepath.Join(m.Home, "manager.log"))
	if err != nil {
		b.T.Fatal(err)
	}
	if tail := string(log[max(0, len(log)-4000):]); !strings.Contains(tail, text) {
		b.T.Errorf("%s does not say %q at its end:\n%s", m.ID, text, tail)
	}
}

// joinsAt adds members' gossip addresses to another one's configuration.
func (b *sandbox) joinsAt(m *drill.Member, others ...*drill.Member) {
	b.T.Helper()
	config := func(m *drill.Member) (string, []byte) {
		file := filepath.Join(m.Home, "config.toml")
		text, err := os.ReadFile(file)
		if err != nil {
			b.T.Fatal(err)
		}
		return file, text
	}
	var addresses []string
	for _, o := range others {
		_, text := config(o)
		addresses = append(addresses, string(regexp.MustCompile(`(?m)^gossip = (".*")$`).FindSubmatch(text)[1]))
	}
	file, text := config(m)
	text = regexp.MustCompile(`(?m)^join = \[.*\]$`).ReplaceAll(text, fmt.Appendf(nil, "join = [%s]", strings.Join(addresses, ", ")))
	if err := os.WriteFile(file, text, 0o600); err != nil {
		b.T.Fatal(err)
	}
}

// TestRecover permanently loses the lease holder and another one of three members, continues with the third, brings the lost ones back
// unchanged, both at once, and lets them join again once they are emptied. The nodes' ledgers contain no slot twice.
func TestRecover(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m1, m2, m3 := b.Get("m1"), b.Get("m2"), b.Get("m3")
	if b.View().Holder() == "m3" {
		if err := b.Handoff(t.Context(), m3, "m1"); err != nil {
			t.Fatal(err)
		}
		b.Whole()
	}
	epoch := b.View().Lease.Epoch
	refuses := func(what string, code int, text string, args ...string) {
		t.Helper()
		if got, out := b.recovers(m3, args...); got != code || !strings.Contains(out, text) {
			t.Errorf("%s: exit code %d, not %d, or it does not say %q:\n%s", what, got, code, text, out)
		}
	}
	for _, m := range []*drill.Member{m1, m2} {
		if err := b.KillMember(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	lost := []string{"--lost", "m1,m2", "--confirm-off", "m1,m2"}
	refuses("while its manager runs", 1, "in use", lost...)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := b.StopManager(ctx, m3); err != nil {
		t.Fatal(err)
	}
	if err := b.StartMember(m2); err != nil {
		t.Fatal(err)
	}
	box.Eventually(t, 10*time.Second, "m2 answers", func(ctx context.Context) error {
		a, err := box.Ask(ctx, m2, "GET", "/health/live", "")
		if err == nil && a.Status != 200 {
			err = fmt.Errorf("%d", a.Status)
		}
		return err
	})
	refuses("while one of them answers", 1, "there is an answer from m2", lost...)
	if err := b.KillMember(t.Context(), m2); err != nil {
		t.Fatal(err)
	}
	refuses("nobody named", 1, "the members are m1, m2, m3")
	refuses("a stranger named", 1, "no such member: m9", "--lost", "m1,m2,m9")
	refuses("itself named", 1, "the one that goes on", "--lost", "m1,m2,m3")
	refuses("one not named", 1, "what about m1", "--lost", "m2", "--confirm-off", "m2")
	refuses("not confirmed, and no terminal to ask at", 2, "confirm that the nodes of m1, m2 are off", "--lost", "m1,m2")
	refuses("half confirmed", 2, "confirm that the nodes of m2 are off", "--lost", "m1,m2", "--confirm-off", "m1")
	refuses("only looked at", 0, "No lost member answers (m1, m2)", "--lost", "m1,m2", "--look")
	if found, err := filepath.Glob(filepath.Join(m3.Home, "raft.before-recover-*")); err != nil || len(found) > 0 {
		t.Errorf("%v: a refusal left %v", err, found)
	}

	code, out := b.recovers(m3, lost...)
	t.Logf("roundtable recover:\n%s", out)
	if code != 0 || !strings.Contains(out, "Recovered: m3 is the only member") {
		t.Fatalf("exit code %d", code)
	}
	if found, err := filepath.Glob(filepath.Join(m3.Home, "raft.before-recover-*", "raft.db")); err != nil || len(found) != 1 {
		t.Errorf("%v: kept %v", err, found)
	}
	refuses("done already", 0, "nothing to do", lost...)

	if err := b.StartMember(m3); err != nil {
		t.Fatal(err)
	}
	alone := func(ctx context.Context) error {
		var o drill.Overview
		if err := box.Fetch(ctx, m3, "/cluster", &o); err != nil {
			return err
		}
		if o.Holder() != "m3" || len(o.Members) != 1 || o.Lease.Epoch != epoch+2 {
			return fmt.Errorf("%d members, held by %q, epoch %d after %d: %s", len(o.Members), o.Holder(), o.Lease.Epoch, epoch, o.Lease.Reason)
		}
		return b.Flows(ctx, m3)
	}
	took := box.Eventually(t, 90*time.Second, "m3 produces alone", alone) // it waits a minute for the old group
	t.Logf("m3 produces alone %v after its start", took.Round(time.Millisecond))

	for _, m := range []*drill.Member{m1, m2} { // the old majority, unchanged
		if err := b.StartMember(m); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range []*drill.Member{m1, m2} {
		b.ended(m, 20*time.Second, "the cluster was recovered without this member")
	}
	box.Eventually(t, 2*time.Second, "m3 goes on undisturbed", alone)

	for _, m := range []*drill.Member{m1, m2} {
		if err := os.RemoveAll(filepath.Join(m.Home, "raft")); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.StartMember(m1); err != nil { // as the founder, it has no addresses to join
		t.Fatal(err)
	}
	b.ended(m1, 10*time.Second, "it would found a second one beside it")
	for _, m := range []*drill.Member{m1, m2} {
		b.joinsAt(m, m3)
		if err := b.StartMember(m); err != nil {
			t.Fatal(err)
		}
	}
	b.Whole()
	if err := b.Handoff(t.Context(), m3, "m1"); err != nil {
		t.Error(err)
	}
	b.Whole()
	b.doubles()
}
