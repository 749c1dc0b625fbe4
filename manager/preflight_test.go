package manager

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/test/kit"
)

func refusedKeys(err error) (keys []string) {
	for _, p := range config.Problems(err) {
		keys = append(keys, p.Key)
	}
	return keys
}

func TestAnEditOfAFoundingKeyIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		edit    func(*config.Config)
		slots   uint64 // the cluster's
		refused string
	}{
		"nothing":                     {func(*config.Config) {}, 4, ""},
		"the ID":                      {func(c *config.Config) { c.Manager.ID = "other" }, 4, "manager.id"},
		"the name":                    {func(c *config.Config) { c.Cluster.Name = "other" }, 4, "cluster.name"},
		"the kind of cluster":         {func(c *config.Config) { c.Cluster.NoProducer = true }, 4, "cluster.no_producer"},
		"a late await_takeover":       {func(c *config.Config) { c.Cluster.AwaitTakeover = true }, 4, "cluster.await_takeover"},
		"the slots":                   {func(c *config.Config) { c.Lease.Slots = 6 }, 4, "lease.slots"},
		"a fixed lease":               {func(c *config.Config) { c.Lease.Fixed = true }, 4, "lease.fixed"},
		"only the cluster's slots":    {func(*config.Config) {}, 6, ""},
		"the slots, as the cluster's": {func(c *config.Config) { c.Lease.Slots = 6 }, 6, ""},
		"the slots that raft needs": {func(c *config.Config) {
			c.Raft.Election = config.Duration(time.Second)
			c.Lease.Slots = c.Raft.MinSlots()
		}, 4, ""},
	} {
		conf := config.Default()
		conf.Manager.ID = "m1"
		conf.Cluster.Name = "demo"
		before := foundingKeysOf(conf)
		c.edit(conf)
		stored := storedFacts{member: "m1", cluster: fsm.Cluster{Name: "demo", Slots: c.slots}}
		if got := strings.Join(refusedKeys(stored.check(conf, &before)), " "); got != c.refused {
			t.Errorf("%s: got refusals of %q, want %q", name, got, c.refused)
		}
	}
}

// runUntilFounded runs a manager until its cluster has a name, and calls inspect before it stops.
func runUntilFounded(t *testing.T, conf *config.Config, inspect func(*manager)) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	founded := false
	err := Run(ctx, t.Context(), conf, Options{Log: quiet, Ready: func(l Live) {
		defer stop()
		for !founded && clock.Sleep(ctx, 20*time.Millisecond) == nil {
			state, _ := l.m.cluster.View()
			founded = state.Cluster.Name != ""
		}
		inspect(l.m)
	}})
	if err != nil || !founded {
		t.Fatalf("got %v, and a cluster: %t", err, founded)
	}
}

func TestARenamedHomeIsRefusedAndStillStarts(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a real server")
	}
	conf := witnessConfig(t)
	if err := PermitFounding(conf.Manager.Home); err != nil {
		t.Fatal(err)
	}
	renamed := *conf
	renamed.Cluster.Name = "other"
	expect := func(when string, c *config.Config, key string) {
		t.Helper()
		_, err := Preflight(t.Context(), c, AtReload, time.Now())
		if got := strings.Join(refusedKeys(err), " "); got != key {
			t.Errorf("%s: got %v, want a refusal of %q", when, err, key)
		}
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	moved := *conf
	moved.Manager.API = taken.Addr().String()
	runUntilFounded(t, conf, func(*manager) {
		expect("unchanged", conf, "")
		expect("while it runs", &renamed, "cluster.name")
		expect("on a port that is taken", &moved, "manager.api")
	})
	if err := os.Remove(filepath.Join(conf.RaftDir(), startRecordFile)); err != nil { // as after an earlier release
		t.Fatal(err)
	}
	expect("while it is stopped", &renamed, "cluster.name")
	runUntilFounded(t, &renamed, func(m *manager) {
		if m.clusterName != conf.Cluster.Name {
			t.Errorf("it gossips as %q, want the stored name %q", m.clusterName, conf.Cluster.Name)
		}
		expect("after a start with the edit", &renamed, "cluster.name")
		expect("with the edit undone", conf, "")
	})
}

func TestANameThatAnEarlierReleaseRanWithIsKept(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a real server")
	}
	conf := witnessConfig(t)
	if err := PermitFounding(conf.Manager.Home); err != nil {
		t.Fatal(err)
	}
	file := kit.WriteFile(t, filepath.Join(conf.Manager.Home, "config.toml"), "")
	renamed, err := config.Parse(file, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	renamed.Sandbox, renamed.Manager, renamed.Cluster = true, conf.Manager, conf.Cluster
	renamed.Cluster.Name = "other"
	runUntilFounded(t, conf, func(m *manager) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for recorded := false; !recorded && clock.Sleep(ctx, 20*time.Millisecond) == nil; {
			state, _ := m.cluster.View()
			_, recorded = state.Members[conf.Manager.ID]
		}
	})
	if err := os.Remove(filepath.Join(conf.RaftDir(), startRecordFile)); err != nil {
		t.Fatal(err)
	}
	expect := func(when, refused string, doubts int) {
		t.Helper()
		findings, err := Preflight(t.Context(), renamed, AtConfigCheck, time.Now())
		if got := strings.Join(refusedKeys(err), " "); got != refused || len(findings.Doubts) != doubts {
			t.Errorf("%s: got %v and %v, want a refusal of %q and %d doubts", when, err, findings.Doubts, refused, doubts)
		}
	}
	editAt := func(at time.Time) {
		t.Helper()
		if err := os.Chtimes(file, at, at); err != nil {
			t.Fatal(err)
		}
	}
	editAt(time.Now())
	expect("edited since the last start", "cluster.name", 0)
	editAt(time.Now().Add(-time.Hour))
	expect("edited before the last start", "", 1)
	runUntilFounded(t, renamed, func(m *manager) {
		if m.clusterName != "other" {
			t.Errorf("it gossips as %q, want the name that it ran with", m.clusterName)
		}
	})
	editAt(time.Now())
	expect("after an edit of another key", "", 1)
	renamed.Cluster.Name = "third"
	expect("renamed again", "cluster.name", 0)
}

func TestTheStartOfAManagerThatHearsNobodyDoesNotCount(t *testing.T) {
	at := time.UnixMilli(1_700_000_000_123)
	o := wire.Overview{Member: "a", Members: []wire.Member{{ID: "b"}, {ID: "a", Alive: true, Started: wire.FormatTime(at)}}}
	if got := startInCompany(o); !got.IsZero() {
		t.Errorf("alone: got %v, want none", got)
	}
	o.Members[0].Alive = true
	if got := startInCompany(o); !got.Equal(at) {
		t.Errorf("got %v, want %v", got, at)
	}
}

func TestAReloadRefusesOnlyAMissingFileThatIsNewlyNamed(t *testing.T) {
	conf := config.Default()
	conf.Backup.PreHook = filepath.Join(t.TempDir(), "hook")
	before := &startRecord{Files: optionalFiles(conf)}
	conf.Notify.WebhookFile = filepath.Join(t.TempDir(), "webhook")
	for name, c := range map[string]struct {
		occasion PreflightReason
		last     *startRecord
		refused  []string
	}{
		"config check":         {AtConfigCheck, before, []string{"backup.pre_hook", "notify.webhook_file"}},
		"a reload":             {AtReload, before, []string{"notify.webhook_file"}},
		"an upgrade by reload": {AtReload, nil, nil},
	} {
		p := preflight{cfg: conf, occasion: c.occasion, last: c.last}
		if got := slices.Compact(refusedKeys(p.checkOptionalFiles(t.Context()))); !slices.Equal(got, c.refused) {
			t.Errorf("%s: got refusals of %q, want %q", name, got, c.refused)
		}
	}
}

func TestSurplusSourcesCanBeRemovedOneByOne(t *testing.T) {
	r := newReloading(t)
	r.text += "[bootstrap]\narchive = \"/a.tar\"\nscript = \"/b.sh\"\ngenesis = \"/c.json\"\n"
	r.edit()
	started, err := r.started.Again()
	if err != nil {
		t.Fatal(err)
	}
	r.reloader = newConfigReloader(started, r.check, r.onLive, r.onNode, r.raise, r.reloader.log)
	r.edit("archive = \"/a.tar\"\n", "")
	if err := r.reload(); err != nil || r.Current().Bootstrap.Archive != "" {
		t.Errorf("got %v and the archive %q, want it removed", err, r.Current().Bootstrap.Archive)
	}
}

func TestASettingFromTheStartDoesNotBlockLiveChanges(t *testing.T) {
	r := newReloading(t)
	r.text += "[notify]\nseverity = \"info\"\n"
	r.edit()
	started, err := r.started.Again()
	if err != nil {
		t.Fatal(err)
	}
	r.reloader = newConfigReloader(started, r.check, r.onLive, r.onNode, r.raise, r.reloader.log)
	r.edit("priority = 1", "priority = 2")
	if err := r.reload(); err != nil || r.Current().Manager.Priority != 2 {
		t.Errorf("got %v and priority %d, want the change applied", err, r.Current().Manager.Priority)
	}
	r.edit("priority = 1", "priority = 3\nagent_check_role = \"ready\"")
	if got := refusedKeys(r.reload()); !slices.Equal(got, []string{"manager.agent_check_role"}) || r.Current().Manager.Priority != 2 {
		t.Errorf("got refusals of %q and priority %d, want the whole file refused", got, r.Current().Manager.Priority)
	}
}
