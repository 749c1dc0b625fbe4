package setup

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/node/local"
	"roundtable/test/kit"
)

// founder is a home of init --start whose manager has run, and has never been ready.
type founder struct {
	t        *testing.T
	opts     Options
	snapshot string
	stops    int
}

func newFounder(t *testing.T) *founder {
	t.Helper()
	return &founder{t: t, snapshot: "testnet", opts: Options{
		Home: t.TempDir(), ID: "m1", Cluster: "c", Producers: []string{"mybq"}, Advertise: "localhost", Nodeos: "missing",
		API: "127.0.0.1:1", Raft: "127.0.0.1:2", Gossip: "127.0.0.1:3", HTTP: "127.0.0.1:4", P2P: "127.0.0.1:5",
	}}
}

func (f *founder) install() error {
	host := Host{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard, Now: time.Now}
	in := Inputs{Template: Text("max-clients = 1\n")}
	if f.snapshot != "" {
		in.Snapshot = Text(f.snapshot)
	}
	return Install(f.t.Context(), host, f.opts, in, func() error { f.stops++; return nil })
}

func (f *founder) path(name string) string { return filepath.Join(f.opts.Home, name) }

// run leaves what a manager would.
func (f *founder) run() {
	for _, name := range []string{
		"raft/raft.db", "backup/bootstrap.json", "node/data/state/shared_memory.bin", "node/data/finalizers/safety.dat",
	} {
		kit.WriteFile(f.t, f.path(name), "{}")
	}
	_, _ = os.Remove(f.path("found")), os.Remove(f.path("tokens.json"))
}

func TestCorrections(t *testing.T) {
	account := func(f *founder) { f.opts.Producers = []string{"mybp"} }
	addMember := func(f *founder) {
		kit.WriteFile(f.t, f.path("raft/apis.json"), `{"m1": "https://a", "m2": "https://b"}`)
	}
	for name, tc := range map[string]struct {
		change           func(*founder)
		refusal          string
		stops            int
		newRaft, newData bool
	}{
		"nothing":      {change: func(*founder) {}},
		"the account":  {change: account, stops: 1, newRaft: true},
		"the id":       {change: func(f *founder) { f.opts.ID = "bp1" }, stops: 1, newRaft: true},
		"the snapshot": {change: func(f *founder) { f.snapshot = "main" }, stops: 1, newRaft: true, newData: true},
		"a file":       {change: func(f *founder) { kit.WriteFile(f.t, f.path(KeysFile), "# new") }, stops: 1},
		"a bad value":  {change: func(f *founder) { f.opts.Producers = []string{"MYBP"} }, refusal: "MYBP"},

		"the snapshot was deleted": {change: func(f *founder) {
			f.snapshot, f.opts.Cluster = "", ""
			_ = os.Remove(f.path(SnapshotFile))
		}},
		"the account, with other members, after an interruption": {
			change:  func(f *founder) { addMember(f); account(f); _ = os.Remove(f.path("config.toml")) },
			refusal: "other members",
		},
		"the address, with other members": {
			change: func(f *founder) { addMember(f); f.opts.Advertise = "127.0.0.1" }, stops: 1,
		},
		"the account, with other members": {change: func(f *founder) { addMember(f); account(f) }, refusal: "other members"},
		"the account, after it was ready": {
			change: func(f *founder) { _ = local.FinishFirstStart(f.opts.Home); account(f) }, refusal: "different options",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFounder(t)
			if err := f.install(); err != nil {
				t.Fatal(err)
			}
			secrets := func() string {
				return kit.ReadFile(t, f.path("tls/ca.key")) + kit.ReadFile(t, f.path("finalizer-key.ini"))
			}
			before, tokens := secrets(), kit.ReadFile(t, f.path("tokens.json"))
			f.run()
			tc.change(f)
			err := f.install()
			if (err != nil) != (tc.refusal != "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
				t.Fatalf("got %v, want the refusal %q", err, tc.refusal)
			}
			home := f.opts.Home
			got := [...]any{
				f.stops,
				!fsutil.IsPresent(filepath.Join(home, "raft")),
				fsutil.IsPresent(filepath.Join(home, "found")),
				!fsutil.IsPresent(filepath.Join(home, "node/data/state")),
			}
			if want := [...]any{tc.stops, tc.newRaft, tc.newRaft, tc.newData}; got != want {
				t.Errorf("stops, new raft log, may found, new data: got %v, want %v", got, want)
			}
			if secrets() != before || !fsutil.IsPresent(filepath.Join(home, "node/data/finalizers/safety.dat")) ||
				tc.newRaft && kit.ReadFile(t, f.path("tokens.json")) != tokens {
				t.Error("a key, the record of votes or the tokens have changed")
			}
			if c, _ := readConfig(home); err == nil && c.Cluster.Producers[0] != f.opts.Producers[0] {
				t.Errorf("got the producers %q, want %q", c.Cluster.Producers, f.opts.Producers)
			}
		})
	}
}

func TestASnapshotReplacesNoDataOfTheOperator(t *testing.T) {
	f := newFounder(t)
	if err := f.install(); err != nil {
		t.Fatal(err)
	}
	kit.WriteFile(t, f.path("node/data/state/shared_memory.bin"), "mine")
	if err := f.install(); err == nil || !strings.Contains(err.Error(), "did not put there") {
		t.Errorf("got %v, want a refusal", err)
	}
	f.snapshot = "" // as its hint says
	err := f.install()
	if c, _ := readConfig(f.opts.Home); err != nil || c.Bootstrap.Snapshot != "" {
		t.Errorf("got %v and %+v, want a home without a snapshot", err, c.Bootstrap)
	}
}
