package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/cluster"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// survivorHome returns the home of m1, whose cluster has two more members that are unreachable.
func survivorHome(t *testing.T) string {
	t.Helper()
	return homeOfSurvivor(t, false)
}

// homeOfSurvivor is survivorHome with m1 recorded as a reader or as a witness.
func homeOfSurvivor(t *testing.T, reader bool) string {
	t.Helper()
	home := t.TempDir()
	config := fmt.Sprintf("sandbox = true\n[manager]\nid = \"m1\"\nhome = %q\nwitness = true\napi = \"127.0.0.1:0\"\n"+
		"raft = \"127.0.0.1:0\"\ngossip = \"127.0.0.1:0\"\n[cluster]\nname = \"t\"\nproducers = [\"bp\"]\n", home)
	writeFile(t, filepath.Join(home, "config.toml"), config)
	c, err := cluster.Open(t.Context(), cluster.Config{
		ID: "m1", Dir: filepath.Join(home, "raft"), RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0", Found: true,
		Incarnation: strings.Repeat("1", 32),
		Admit:       func(c fsm.Command) (fsm.Command, error) { return c, nil },
		Now:         time.Now,
		Log:         slog.New(slog.DiscardHandler),
		Founding:    func() error { return nil },
		Founded:     func() error { return nil },
		OnFatal:     func(err error) { t.Errorf("fatal: %v", err) },
	})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	commands := []fsm.Command{fsm.SetCluster{Cluster: fsm.Cluster{Name: "t", Producers: []string{"bp"}, Slots: 4, Maintenance: true}}}
	for i := 1; i <= 3; i++ {
		commands = append(commands, fsm.PutMember{
			Member: fsm.Member{ID: fmt.Sprintf("m%d", i), Incarnation: fmt.Sprintf("%032d", i), Witness: i == 1 && !reader,
				Reader: i == 1 && reader, P2P: "127.0.0.1:1", EntryVersion: fsm.EntryVersion},
		})
	}
	commands = append(commands, fsm.Grant{Epoch: 1, Holder: "m2", Incarnation: fmt.Sprintf("%032d", 2), First: 100, Last: 104})
	for _, command := range commands {
		if _, err := c.Propose(ctx, command, ""); err != nil {
			t.Fatal(err)
		}
	}
	must(t, c.Close(ctx))
	return home
}

func synced() (bool, error)   { return true, nil }
func unsynced() (bool, error) { return false, nil }

// TestRecoverConfirmsTheClock: an unsynchronized clock must be confirmed, by prompt or flag.
func TestRecoverConfirmsTheClock(t *testing.T) {
	home := survivorHome(t)
	for _, c := range []struct {
		synced   func() (bool, error)
		terminal bool
		typed    string
		args     []string
		code     int
		want     string
	}{
		{unsynced, false, "yes\n", nil, exit.Usage, "add --clock-checked"},
		{func() (bool, error) {
			return false, errors.New("no such call")
		}, false, "yes\n", nil, exit.Usage, "possibly not synchronized: no such call"},
		{unsynced, true, "\n", nil, exit.Failed, "the clock is not confirmed. Nothing was changed"},
		{unsynced, false, "", []string{"--look"}, exit.OK, "not synchronized, as far as the kernel knows"},
		{unsynced, true, "yes\nm2\n", nil, exit.Failed, "not confirmed: m3"},
		{unsynced, false, "", []string{"--clock-checked"}, exit.Usage, "add --confirm-off m2,m3"},
		{unsynced, false, "", []string{"--clock-checked", "--confirm-off", "m2,m3"}, exit.OK, "Recovered: m1 is the only member."},
	} {
		args := append([]string{"recover", "--home", home, "--lost", "m2,m3"}, c.args...)
		var code int
		var shown string
		if c.terminal {
			s := newTerminal(t, 24, 200).typed(t, c.typed)
			s.synced = c.synced
			code, shown = s.run(nil, args...)
		} else {
			code, shown = runRecover(c.typed, time.Now, c.synced, args[1:]...)
		}
		if shown = escapes.ReplaceAllString(shown, ""); code != c.code || !strings.Contains(shown, c.want) {
			t.Errorf("%q %v: exit code %d, not %d, or the output lacks %q:\n%s", c.typed, c.args, code, c.code, c.want, shown)
		}
	}
}

// TestRecoverPrompt: on a terminal each lost member must be typed; otherwise nothing is changed.
func TestRecoverPrompt(t *testing.T) {
	home := survivorHome(t)
	for _, c := range []struct {
		typed string
		code  int
		want  []string
	}{
		{"y", exit.Failed, []string{"slots may be signed twice", "(m2,m3)", "not confirmed: m2, m3. Nothing was changed"}},
		{"m2", exit.Failed, []string{"not confirmed: m3"}},
		{"m2, m3", exit.OK, []string{
			"m1 of t, raft group ", "lease        epoch 1 of m2, slots 100 to 104", "Recovered: m1 is the only member.",
			"It is a witness", "The cluster is in maintenance", "one machine at a time", "If a member's config.toml has no manager.join, add this first",
		}},
		{"", exit.OK, []string{"epoch 2, from a recovery: without a holder",
			"m1 is already running without m2, m3: there is nothing to do."}},
	} {
		s := newTerminal(t, 24, 200).typed(t, c.typed+"\n")
		code, shown := s.run(nil, "recover", "--home", home, "--lost", "m2,m3")
		shown = escapes.ReplaceAllString(shown, "")
		if code != c.code {
			t.Errorf("%q: exit code %d, not %d:\n%s", c.typed, code, c.code, shown)
		}
		for _, want := range c.want {
			if !strings.Contains(shown, want) {
				t.Errorf("%q: %q is not shown:\n%s", c.typed, want, shown)
			}
		}
		kept, err := filepath.Glob(filepath.Join(home, "raft.before-recover-*"))
		if err != nil || (len(kept) == 0) != (c.code == exit.Failed) {
			t.Errorf("%q: %v, kept %v", c.typed, err, kept)
		}
	}
}

// TestRecoverWithoutATerminal: without a terminal --confirm-off is required. A home without a raft log cannot be
// recovered.
func TestRecoverWithoutATerminal(t *testing.T) {
	home := survivorHome(t)
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--home", home, "--lost", "m2,m3"}, exit.Usage, "add --confirm-off m2,m3"},
		{[]string{"--home", home, "--lost", "m2,m3", "--confirm-off", "m2,m3,m4"}, exit.Usage, "which --lost does not"},
		{[]string{"--home", home, "--lost", "m2"}, exit.Failed, "not listed as lost: m3. Exactly one member can be the survivor"},
		{[]string{"--home", home, "--look"}, exit.OK, "lease        epoch 1 of m2"},
		{[]string{"--home", t.TempDir(), "--lost", "m2"}, exit.Failed, "config.toml"},
	} {
		code, out := runRecover("m2,m3\n", time.Now, synced, c.args...)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%v: exit code %d, not %d, or the output lacks %q:\n%s", c.args, code, c.code, c.want, out)
		}
	}
	must(t, os.Rename(filepath.Join(home, "raft"), filepath.Join(home, "away")))
	code, out := runRecover("", time.Now, synced, "--home", home, "--lost", "m2,m3")
	if code != exit.Failed || !strings.Contains(out, "there is no raft log in") {
		t.Errorf("without a raft folder: %d\n%s", code, out)
	}
}

// TestRecoverWithoutASigner: the operator learns that the survivor cannot sign while there is still a choice.
func TestRecoverWithoutASigner(t *testing.T) {
	witness, reader := survivorHome(t), homeOfSurvivor(t, true)
	for _, c := range []struct {
		home, args string
		code       int
		want       string
	}{
		{witness, "--look", exit.OK, "m1 is a witness and has no node: after a recovery"},
		{reader, "--lost m2,m3 --look", exit.OK, "m1 is a reader and never signs: after a recovery"},
		{reader, "--lost m2,m3", exit.Usage, "m1 is a reader and never signs: after a recovery"},
		{reader, "--lost m2,m3 --confirm-off m2,m3", exit.OK, "Recovered: m1"},
	} {
		code, out := runRecover("", time.Now, synced, append(strings.Fields(c.args), "--home", c.home)...)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: exit code %d, not %d, or the output lacks %q:\n%s", c.args, code, c.code, c.want, out)
		}
	}
}

func TestRecoverAsksForATakeoverOnlyOutsideTheSchedule(t *testing.T) {
	for want, schedule := range map[string][]string{
		"until one of our windows has stayed empty": {"bp", "other"},
		"run `roundtable takeover` here":            {"other"},
	} {
		s := fsm.New()
		s.Cluster.Producers = []string{"bp"}
		s.Round.Schedule = schedule
		if got := describeFence(s); !strings.Contains(got, want) {
			t.Errorf("schedule %v: got %q, want it to contain %q", schedule, got, want)
		}
	}
}

// TestRecoverRejectsASlowClock: a clock that is behind the log is rejected, because it would put the fence too early.
func TestASecondRecoveryRefusesAMistypedMember(t *testing.T) {
	home := survivorHome(t)
	for _, c := range []struct {
		lost, want string
		ok         bool
	}{
		{"m2,m3", "Recovered", true},
		{"m2,n3", "no such member", false},
		{"m3", "nothing to do", true},
	} {
		code, shown := runRecover("", time.Now, synced, "--home", home, "--lost", c.lost, "--confirm-off", c.lost)
		if (code == exit.OK) != c.ok || !strings.Contains(shown, c.want) {
			t.Errorf("--lost %s: got exit code %d and %q, want %q", c.lost, code, shown, c.want)
		}
	}
}

func TestRecoverRejectsASlowClock(t *testing.T) {
	home := survivorHome(t)
	late := func() time.Time { return time.Now().Add(-90 * time.Minute) }
	code, out := runRecover("", late, synced, "--home", home, "--lost", "m2,m3", "--confirm-off", "m2,m3")
	if code != exit.Failed || !strings.Contains(out, "this machine's clock is at least 1h") {
		t.Errorf("%d\n%s", code, out)
	}
}

// runRecover runs roundtable recover without a terminal, and returns stdout and stderr together.
func runRecover(stdin string, now func() time.Time, synced func() (bool, error), args ...string) (int, string) {
	var out strings.Builder
	m := machine{stdin: strings.NewReader(stdin), stdout: &out, stderr: &out, getenv: os.Getenv, now: now, synced: synced}
	return run(append([]string{"recover"}, args...), m), out.String()
}
