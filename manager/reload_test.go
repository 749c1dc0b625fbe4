package manager

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/security"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// reloading is a reloader of a real file that records its actions.
type reloading struct {
	*testing.T
	*reloader
	home   string
	text   string // the file without the changes of edit
	log    bytes.Buffer
	done   []string
	alarms chan string
}

const reloadText = `sandbox = true
[manager]
id = "m1"
priority = 1
[cluster]
name = "t"
producers = ["bp"]
[node]
path = "/bin/true"
args = ["--max-clients", "7"]
stop_timeout = "1m"
`

func newReloading(t *testing.T) *reloading {
	t.Helper()
	r := &reloading{T: t, home: t.TempDir(), text: reloadText, alarms: make(chan string, 8)}
	if err := os.WriteFile(filepath.Join(r.home, "keys"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r.edit()
	c, err := config.Load(filepath.Join(r.home, "config.toml"), []string{"ROUNDTABLE_NODE_CRASH_BUDGET=7"}, map[string]string{"node.env": "{ TOKEN = \"5Ksecret\" }"})
	if err != nil {
		t.Fatal(err)
	}
	check := func(file *config.Config) error {
		return errors.Join(storedFacts{member: c.Manager.ID}.check(file, nil), file.Ineffective())
	}
	r.reloader = newConfigReloader(c, check,
		func(old, now *config.Config) {
			r.done = append(r.done, fmt.Sprintf("live %q", old.Changes(now, config.Live)))
		},
		func(now *config.Config) { r.done = append(r.done, fmt.Sprintf("node %q", now.Node.Args)) },
		func(c fsm.RaiseAlarm) { r.alarms <- c.Name + " " + c.Subject + ": " + c.Text },
		slog.New(slog.NewTextHandler(&r.log, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}})))
	return r
}

// edit writes the file with pairs of texts replaced.
func (r *reloading) edit(pairs ...string) {
	r.Helper()
	if err := durable.Write(filepath.Join(r.home, "config.toml"), []byte(strings.NewReplacer(pairs...).Replace(r.text))); err != nil {
		r.Fatal(err)
	}
}

// TestReload changes keys of each class, one at a time.
func TestReload(t *testing.T) {
	r := newReloading(t)
	for _, c := range []struct {
		what    string
		edit    []string
		done    string // the arguments of onLive and onNode
		pending string
		log     string
	}{
		{"nothing", nil, "", "", ""},
		{"a live one", []string{"priority = 1", "priority = 2"}, `live ["manager.priority"]`, "", "level=INFO msg=\"configuration changed\" keys=manager.priority\n"},
		{"the same again", []string{"priority = 1", "priority = 2"}, "", "", ""},
		{"what the environment sets", []string{"priority = 1", "priority = 2", "[node]", "[node]\ncrash_budget = 3"}, "", "", ""},
		{"one of the node, and one back", []string{`"7"`, `"8"`}, `live ["manager.priority"]; node ["--max-clients" "8"]`, "",
			"level=INFO msg=\"configuration changed\" keys=manager.priority\nlevel=INFO msg=\"configuration of the node changed\" keys=node.args\n"},
		{"two of the manager", []string{`"7"`, `"8"`, "[node]", "[node]\nhttp = \"127.0.0.1:1234\"\n[lease]\nslots = 5\n[node2]"}, "", "", "refused"},
		{"two of the manager", []string{`"7"`, `"8"`, "[cluster]", "log_format = \"json\"\n[lease]\nslots = 5\n[cluster]"}, "", "manager.log_format lease.slots",
			"level=INFO msg=\"changed configuration waits for this manager's next start\" keys=\"manager.log_format, lease.slots\"\n"},
		{"and again", []string{`"7"`, `"8"`, "[cluster]", "log_format = \"json\"\n[lease]\nslots = 5\n[cluster]"}, "", "manager.log_format lease.slots", ""},
		{"one of them, and a live one", []string{`"7"`, `"8"`, "[cluster]", "nofailover = true\n[lease]\nslots = 5\n[cluster]"}, `live ["manager.nofailover"]`, "lease.slots",
			"level=INFO msg=\"configuration changed\" keys=manager.nofailover\nlevel=INFO msg=\"changed configuration waits for this manager's next start\" keys=lease.slots\n"},
		{"all back", nil, `live ["manager.nofailover"]; node ["--max-clients" "7"]`, "",
			"level=INFO msg=\"configuration changed\" keys=manager.nofailover\nlevel=INFO msg=\"configuration of the node changed\" keys=node.args\n" +
				"level=INFO msg=\"no configuration changes are waiting for this manager's next start\"\n"},
		{"live ones that may stand only with one that takes a start", []string{"[cluster]", "[reader]\nmax_streams = 5\nauth = false\n[cluster]", "priority = 1", "reader = true"}, "",
			"manager.reader reader.store reader.listen manager.priority reader.auth reader.chain_name reader.max_streams",
			"level=INFO msg=\"changed configuration waits for this manager's next start\" keys=\"manager.reader, reader.store, reader.listen, manager.priority, reader.auth, reader.chain_name, reader.max_streams\"\n"},
		{"one that cannot take effect", []string{"[cluster]", "[notify]\nseverity = \"info\"\n[cluster]"}, "", "", "refused"},
		{"an address for another one", []string{`stop_timeout = "1m"`, "stop_timeout = \"1m\"\np2p = \"127.0.0.1:9070\"", "[manager]", "[manager]\nraft = \"127.0.0.1:9876\"", "priority = 1", "priority = 5"},
			`live ["manager.priority"]`, "manager.raft node.p2p", "level=INFO msg=\"configuration changed\" keys=manager.priority\nlevel=INFO msg=\"changed configuration waits for this manager's next start\" keys=\"manager.raft, node.p2p\"\n"},
	} {
		r.edit(c.edit...)
		r.done = nil
		r.log.Reset()
		err := r.reload()
		if (err != nil) != (c.log == "refused") {
			t.Errorf("%s: %v", c.what, err)
		}
		if c.log == "refused" {
			continue
		}
		if got := strings.Join(r.done, "; "); got != c.done {
			t.Errorf("%s: did %s, want %s", c.what, got, c.done)
		}
		if got := strings.Join(r.Pending(), " "); got != c.pending {
			t.Errorf("%s: %q wait, want %q", c.what, got, c.pending)
		}
		if got := r.log.String(); got != c.log {
			t.Errorf("%s: logged\n%swant\n%s", c.what, got, c.log)
		}
	}
	if c := r.Current(); c.Manager.Raft != config.Default().Manager.Raft || c.Node.CrashBudget != 7 || c.Manager.Priority != 5 || r.started.Manager.Priority != 1 {
		t.Errorf("in force: %+v", c)
	}
}

// TestReloadMissing: resources that only backup operations need block neither the start nor a change. They are reported once.
func TestReloadMissing(t *testing.T) {
	r := newReloading(t)
	r.text += "[backup.repositories.main]\nurl = \"file:///x\"\nencryption_key_file = \"backup.key\"\n"
	r.edit()
	c, err := r.started.Again()
	if err != nil {
		t.Fatalf("it does not start: %v", err)
	}
	r.reloader = newConfigReloader(c, r.check, r.onLive, r.onNode, r.raise, r.reloader.log)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.run(ctx); err != nil {
		t.Fatal(err)
	}
	const line = "level=WARN msg=\"operations on backups will not find what the configuration names\""
	if got := r.log.String(); strings.Count(got, line) != 1 || !strings.Contains(got, "backup.repositories.main.encryption_key_file") || !strings.Contains(got, "hint: put the file there") {
		t.Errorf("at the start: %s", got)
	}
	if got := <-r.alarms; !strings.HasPrefix(got, "backup m1: operations on backups will not find what the configuration names: ") {
		t.Error(got)
	}
	r.edit("priority = 1", "priority = 2", "encryption_key_file", "env_file")
	if err := r.reload(); err != nil || r.Current().Manager.Priority != 2 {
		t.Errorf("the change does not count: %v", err)
	}
	if err := r.reload(); err != nil || strings.Count(r.log.String(), line) != 2 {
		t.Errorf("%v: %s", err, r.log.String())
	}
	<-r.alarms
	r.edit("encryption_key_file", "# ")
	if err := r.reload(); err != nil || !strings.Contains(r.log.String(), "level=INFO msg=\"operations on backups find what the configuration names\"") {
		t.Errorf("%v: %s", err, r.log.String())
	}
}

// TestReloadNoticesAMissingFileArrive: config.toml does not have to change for it.
func TestReloadNoticesAMissingFileArrive(t *testing.T) {
	t.Parallel()
	r := newReloading(t)
	r.text += "[backup.repositories.main]\nurl = \"s3://bucket/x?region=r\"\nenv_file = \"s3.env\"\n"
	r.edit()
	if err := r.reload(); err != nil || r.ok.Load() {
		t.Fatalf("without the file: ok %v, %v", r.ok.Load(), err)
	}
	ended := make(chan error, 1)
	go func() { ended <- r.run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	time.Sleep(reloadRetryDelay / 2) // past the check at the start
	if err := os.WriteFile(filepath.Join(r.home, "s3.env"), []byte("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	kit.AwaitTrue(t, 30*time.Second, "the file is noticed", r.ok.Load)
}

// TestReloadFollowsTheFile, and refuses invalid content, once per problem.
func TestReloadFollowsTheFile(t *testing.T) {
	t.Parallel()
	r := newReloading(t)
	took := make(chan int)
	r.onLive = func(_, now *config.Config) { took <- now.Manager.Priority }
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.run(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if log := r.log.String(); strings.Contains(log, "secret") || strings.Count(log, "level=ERROR") != 3 || strings.Count(log, "can be used again") != 2 {
			t.Errorf("the log:\n%s", log)
		}
	}()
	want := func(priority int) {
		t.Helper()
		select {
		case got := <-took:
			if got != priority {
				t.Fatalf("priority %d, want %d", got, priority)
			}
		case text := <-r.alarms:
			t.Fatal(text)
		case <-time.After(30 * time.Second):
			t.Fatal("nothing was done")
		}
	}
	alarm := func(joinKeys ...string) {
		t.Helper()
		select {
		case got := <-r.alarms:
			for _, w := range append(joinKeys, "config m1: refused, the former one stays in force") {
				if !strings.Contains(got, w) {
					t.Errorf("%s: does not say %q", got, w)
				}
			}
		case got := <-took:
			t.Fatalf("priority %d counts", got)
		case <-time.After(30 * time.Second):
			t.Fatal("no alarm")
		}
	}
	file := filepath.Join(r.home, "config.toml")
	r.edit("priority = 1", "priority = 2") // like an editor that renames
	want(2)
	if err := os.WriteFile(file, []byte(strings.Replace(r.text, "priority = 1", "priority = 3", 1)), 0o600); err != nil { // in place
		t.Fatal(err)
	}
	want(3)
	r.edit("priority = 1", "priorty = 4")
	alarm("manager.priorty", "unknown key", "did you mean manager.priority?")
	r.edit("priority = 1", "priority = 4", `"1m"`, `"1ms"`)
	alarm("node.stop_timeout", "must be 1s or more")
	r.edit("priority = 1", "priority = 5")
	want(5)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	alarm("no such file")
	r.edit("priority = 1", "priority = 6")
	want(6)
	if c := r.Current(); c.Manager.Priority != 6 || c.Node.StopTimeout.D() != time.Minute {
		t.Errorf("in force: %+v", c)
	}
}

// TestRunningManagerReloads: a complete, secured manager without a node.
func TestRunningManagerReloads(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	ca, gossip, err := security.Found(security.InHome(home), "t", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := ca.Admit(security.InHome(home), "w1", []string{"bp1.example"}, gossip, time.Now()); err != nil {
		t.Fatal(err)
	}
	if err := PermitFounding(home); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("[manager]\nid = \"w1\"\nwitness = true\napi = %q\nraft = %q\ngossip = %q\nnofailover = false\nlog_level = \"info\"\n[cluster]\nname = \"t\"\nproducers = [\"bp\"]\n[tls]\nhosts = [\"bp1.example\"]\n",
		kit.LoopbackAddress(t), kit.LoopbackAddress(t), kit.LoopbackAddress(t))
	edit := func(pairs ...string) {
		t.Helper()
		if err := durable.Write(filepath.Join(home, "config.toml"), []byte(strings.NewReplacer(pairs...).Replace(text))); err != nil {
			t.Fatal(err)
		}
	}
	edit()
	c, err := config.Load(filepath.Join(home, "config.toml"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended, level := make(chan Live, 1), make(chan error, 1), new(slog.LevelVar)
	go func() {
		ended <- Run(ctx, t.Context(), c, Options{Log: quiet, Level: level, Ready: func(l Live) { ready <- l }})
	}()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	var live Live
	select {
	case live = <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	until := func(what string, is func(s *fsm.State) bool) {
		t.Helper()
		deadline := time.After(30 * time.Second)
		for {
			s, changed := live.m.cluster.View()
			if is(s) {
				return
			}
			select {
			case <-changed:
			case <-deadline:
				t.Fatalf("it never came: %s", what)
			}
		}
	}
	noFailover := func(want bool) func(s *fsm.State) bool {
		return func(s *fsm.State) bool { m, ok := s.Members["w1"]; return ok && m.NoFailover == want }
	}
	until("the record", noFailover(false))
	changes := []string{`"info"`, `"debug"`, `["bp1.example"]`, `["bp1.example", "lb.example"]`, "[cluster]", "[raft]\ntrailing_logs = 99\n[cluster]"}
	edit(append(changes, "nofailover = false", "nofailover = true")...)
	until("another setting", noFailover(true))
	edit(changes...)
	until("and again: what came with the former one is done", noFailover(false))
	if level.Level() != slog.LevelDebug || !slices.Equal(live.m.reload.Pending(), []string{"raft.trailing_logs"}) || live.m.config().Raft.TrailingLogs == 99 {
		t.Errorf("log level %s, %q wait", level.Level(), live.m.reload.Pending())
	}
	for deadline := time.Now().Add(30 * time.Second); !slices.Contains(live.m.certs.Status().Hosts, "lb.example"); {
		if time.Now().After(deadline) {
			t.Fatalf("the certificate is good for %q", live.m.certs.Status().Hosts)
		}
		<-time.After(10 * time.Millisecond)
	}
	edit("nofailover = false", "nofailover = maybe")
	until("the alarm", func(s *fsm.State) bool {
		return slices.ContainsFunc(s.History, func(e fsm.Event) bool {
			return e.Kind == "alarm.config" && e.Subject == "w1" && e.Details().Cause == fsm.CauseConfigInvalid && strings.Contains(e.Text, "config.toml")
		})
	})
}

// TestRunningManagerOffersWhatIsForTheNode: from the file to the controllers' view, with a real node.
func TestRunningManagerOffersWhatIsForTheNode(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	r := noderig.New(t)
	home := r.Cfg.Manager.Home
	text := fmt.Sprintf("sandbox = true\n[manager]\nid = \"m1\"\napi = %q\nraft = %q\ngossip = %q\n[cluster]\nname = \"t\"\nproducers = [\"bp\"]\n"+
		"[node]\npath = %q\nhttp = %q\np2p = %q\nargs = [%q, %q, %q, %q]\nconfig_template = \"nodeos.ini\"\nstop_timeout = \"1m\"\n[upgrade]\nrollout = \"manual\"\n",
		kit.LoopbackAddress(t), kit.LoopbackAddress(t), kit.LoopbackAddress(t), r.Bin, r.Cfg.Node.HTTP, r.Cfg.Node.P2P, r.Cfg.Node.Args[0], r.Cfg.Node.Args[1], r.Cfg.Node.Args[2], r.Cfg.Node.Args[3])
	edit := func(pairs ...string) { r.File("config.toml", strings.NewReplacer(pairs...).Replace(text)) }
	edit()
	if err := PermitFounding(home); err != nil {
		t.Fatal(err)
	}
	c := noderig.Must[*config.Config](t)(config.Load(filepath.Join(home, "config.toml"), nil, nil))
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan Live, 1), make(chan error, 1)
	go func() {
		ended <- Run(ctx, t.Context(), c, Options{Log: r.Logger(), Ready: func(l Live) { ready <- l }})
	}()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	var live Live
	select {
	case live = <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	h, before := live.m.local.update, live.StopBound()
	if v := h.View(); v.OfferedConfig != "" || v.Auto || v.Tag != "genesis" || v.Limit != 10*time.Minute {
		t.Fatalf("%+v", v)
	}
	edit(`stop_timeout = "1m"`, "stop_timeout = \"3m\"\npeers = [\"10.0.0.1:9876\"]", `"manual"`, "\"manual\"\nstep_timeout = \"7m\"")
	v := noderig.Await(t, h, "an offer", func(v operations.UpdaterView) bool { return v.OfferedConfig != "" && v.Limit == 7*time.Minute })
	if conf := noderig.Must[[]byte](t)(os.ReadFile(filepath.Join(home, "configs", v.OfferedConfig+".json"))); !strings.Contains(string(conf), `"peers":["10.0.0.1:9876"]`) {
		t.Errorf("offered: %s", conf)
	}
	if got := live.StopBound() - before; got != 2*time.Minute {
		t.Errorf("a stop may take %v longer than before", got)
	}
	edit(`stop_timeout = "1m"`, `stop_timeout = "2m"`)
	noderig.Await(t, h, "all as it was", func(v operations.UpdaterView) bool { return v.OfferedConfig == "" && v.Limit == 10*time.Minute })
	if got := live.StopBound() - before; got != time.Minute || len(live.m.reload.Pending()) > 0 {
		t.Errorf("a stop may take %v longer than at first, %q wait", got, live.m.reload.Pending())
	}
}

func TestReloadRefusesAnotherMembersFile(t *testing.T) {
	r := newReloading(t)
	r.edit(`"m1"`, `"m2"`, "priority = 1", "priority = 2")
	if err := r.reload(); err == nil || !strings.Contains(err.Error(), "manager.id") {
		t.Errorf("got %v, want manager.id refused", err)
	}
	if len(r.done)+len(r.Pending()) > 0 {
		t.Errorf("got %q applied and %q waiting for a reload, want neither", r.done, r.Pending())
	}
}

// Writing these keys out turns off their adaptive default, so the updater's copy of the configuration must follow.
func TestReloadAppliesAKeySetToItsDefault(t *testing.T) {
	for key, text := range map[string]string{
		"node.snapshot_every": "[node]\nsnapshot_every = \"2h\"",
		"upgrade.min_ready":   "[upgrade]\nmin_ready = \"5m\"\n[node]",
	} {
		r := newReloading(t)
		for _, edit := range [][]string{{"[node]", text}, nil} { // add the key, then remove it
			r.edit(edit...)
			r.done = nil
			if err := r.reload(); err != nil {
				t.Fatal(err)
			}
			if want := []string{`live ["` + key + `"]`}; !slices.Equal(r.done, want) {
				t.Errorf("after the edit %q: got %q, want %q", edit, r.done, want)
			}
		}
	}
}
