package update

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// clusterSays is a state with the fields that an updater uses.
func clusterSays(overlay, refused string) *fsm.State {
	s := fsm.New()
	s.Cluster.Overlay, s.Cluster.OverlayRevision = overlay, uint64(len(overlay))
	s.Homes = map[string]fsm.Home{"m1": {RefusedConfig: refused}, "m2": {RefusedConfig: "someone else's"}}
	return s
}

// TestAnotherConfigurationIsOffered: a valid change on disk is offered, and adopted at the manager's next start unless it has failed before.
func TestAnotherConfigurationIsOffered(t *testing.T) {
	r := newRig(t)
	h := noderig.Must[*Updater](t)(r.openHome())
	first := h.View().Config
	if h.View().OfferedConfig != "" || len(first) != 16 {
		t.Fatalf("%+v", h.View())
	}
	offer := func(what string, change func()) string {
		t.Helper()
		changed := h.Changed()
		change()
		h.checkDisk()
		v := h.View()
		if v.Config != first || v.OfferedConfig == first {
			t.Errorf("%s: %+v", what, v)
		}
		if v.OfferedConfig != "" {
			select {
			case <-changed:
			default:
				t.Errorf("%s: nobody was told", what)
			}
			if _, err := h.configOf(v.OfferedConfig); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
		return v.OfferedConfig
	}
	if got := offer("a comment", func() { r.Template("# another comment\nagent-name=one # the same\n") }); got != "" {
		t.Error("a comment is offered, and so stops all nodes")
	}
	second := offer("a template", func() { r.Template("agent-name = two\n") })
	if second == "" {
		t.Fatal("another template is not offered")
	}
	if got := offer("an overlay", func() {
		if !h.follow(clusterSays("max-clients = 7\n", "")) || h.follow(clusterSays("max-clients = 7\n", "")) {
			t.Error("a new overlay is one once")
		}
	}); got == "" || got == second {
		t.Errorf("another overlay: %q", got)
	}
	if of := h.View().OverlayRevision; of != uint64(len("max-clients = 7\n")) {
		t.Errorf("the offer is said to be with the overlay of entry %d", of)
	}
	if got := offer("arguments", func() {
		next := *r.Cfg
		next.Node.Args = append(slices.Clone(r.Cfg.Node.Args), "--max-clients", "9")
		h.Configure(&next)
	}); got == "" || got == second {
		t.Errorf("other arguments: %q", got)
	}
	if got := offer("loggers", func() { r.File("logging.json", `{"loggers":[]}`) }); got == "" {
		t.Error("other loggers are not offered")
	}

	// A template that gives no valid config.ini is not offered, and reported once.
	for what, template := range map[string]string{
		"no setting":          "this is secret",
		"a key past the gate": "signature-provider = EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV=KEY:5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3",
	} {
		rang := len(r.Alarms())
		for range 2 {
			if got := offer(what, func() { r.Template(template + "\n") }); got != "" {
				t.Errorf("%s: offered: %s", what, got)
			}
		}
		list := r.Alarms()
		if len(list) != rang+1 || !strings.HasPrefix(list[rang], "config m1: "+rejectedPrefix) || strings.Contains(list[rang], "secret") || strings.Contains(list[rang]+r.Said(), "5KQw") {
			t.Errorf("%s: alarms %q", what, list)
		}
	}
	if got := offer("a key for all", func() {
		r.Template("")
		h.follow(clusterSays("signature-provider = PUB_BLS_x=KEY:PVT_BLS_y", ""))
	}); got != "" {
		t.Error("a key in the overlay of the cluster is offered")
	}
	if err := os.Remove(r.Cfg.Node.ConfigTemplate); err != nil {
		t.Fatal(err)
	}
	if got := offer("no file", func() { h.follow(clusterSays("", "")) }); got != "" {
		t.Error("a template that is not there is offered")
	}

	// A starting manager adopts the configuration on disk unless it is invalid or has failed before.
	h = noderig.Must[*Updater](t)(r.openHome())
	if v := h.View(); v.Config != first || v.OfferedConfig != "" {
		t.Errorf("started without a template: %+v", v)
	}
	r.Template("agent-name = three\n")
	h = noderig.Must[*Updater](t)(r.openHome())
	third := h.View().Config
	if third == first || h.View().OfferedConfig != "" || h.configs.Before != first {
		t.Errorf("started with another template: %+v", h.View())
	}
	first = third // now the running one
	refused := offer("a bad one", func() { r.Template("agent-name = four\n") })
	if !slices.Equal([]string{refused}, []string{h.View().OfferedConfig}) || refused == "" {
		t.Fatal("not offered")
	}
	h.follow(clusterSays("", refused))
	h = noderig.Must[*Updater](t)(r.openHome())
	if v := h.View(); v.Config != third || v.OfferedConfig != refused {
		t.Errorf("started with what failed before: %+v", v)
	}
	if got := offer("another again", func() { r.Template("agent-name = five\n") }); got == "" || got == refused {
		t.Errorf("what comes after one that failed: %q", got)
	}
}

// TestKeysOfANodeThatNeverStarted: a record that never equals its stored form would be proposed forever.
func TestKeysOfANodeThatNeverStarted(t *testing.T) {
	h := noderig.Must[*Updater](t)(newRig(t).openHome())
	want := fsm.Member{ID: "m1", Finalizers: *h.finalizers.Load()}
	var have fsm.Member
	if err := json.Unmarshal(noderig.Must[[]byte](t)(json.Marshal(want)), &have); err != nil || !reflect.DeepEqual(have, want) {
		t.Errorf("%#v in the state, %#v wanted (%v)", have.Finalizers, want.Finalizers, err)
	}
}

// TestAFirstStartWantsAGoodTemplate: without an earlier configuration the manager fails at once.
func TestAFirstStartWantsAGoodTemplate(t *testing.T) {
	r := newRig(t)
	r.Template("nonsense\n")
	if _, err := r.openHome(); err == nil || !strings.Contains(err.Error(), "node.config_template: line 2") {
		t.Error(err)
	}
	r.Cfg.Node.ConfigTemplate += ".gone"
	if _, err := r.openHome(); err == nil || !strings.Contains(err.Error(), "node.config_template") {
		t.Error(err)
	}
}

// TestLayersOfConfigINI: later layers take precedence, and roundtable's settings over all.
func TestLayersOfConfigINI(t *testing.T) {
	c := configuration{
		Template: "max-clients = 1\nagent-name = template\nhttp-server-address = 0.0.0.0:1\np2p-peer-address = a:1\nread-mode = head",
		Overlay:  "max-clients = 2\nchain-threads = 2\np2p-peer-address = b:1",
		Peers:    []string{"c:1"},
	}
	s := node.Settings{HTTP: "127.0.0.1:8888", AgentName: "m1"}
	b := noderig.Must[builtFiles](t)(c.build(s, version{Tag: "v2", Overlay: "chain-threads = 3\np2p-peer-address = d:1"}))
	all := noderig.Must[[]node.Setting](t)(node.ParseINI(string(b.Text)))
	for key, want := range map[string]string{
		"max-clients": "2", "chain-threads": "3", "read-mode": "head", "agent-name": "m1", "http-server-address": "127.0.0.1:8888",
		"p2p-peer-address": "a:1 b:1 d:1 c:1",
	} {
		var got []string
		for _, set := range all {
			if set.Key == key {
				got = append(got, set.Value)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", key, got, want)
		}
	}
	// A version is the same on all members.
	if _, err := c.build(s, version{Tag: "v4", Overlay: "signature-provider = PUB_BLS_x=KEY:PVT_BLS_y"}); err == nil || !strings.Contains(err.Error(), "version v4, which is the same for all") || strings.Contains(err.Error(), "PVT") {
		t.Errorf("a finalizer key of a version: %v", err)
	}
	if _, err := c.build(s, version{Tag: "v3", Overlay: "x"}); err == nil || !strings.Contains(err.Error(), "run.toml, version v3: line 1") {
		t.Errorf("a version's lines that are none: %v", err)
	}
}

// quiet ignores progress reports.
func quiet(int, string) {}

// TestBecome upgrades a standby and reverts it, and covers unusable versions and configurations.
func TestBecome(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	beside := filepath.Join(r.Cfg.Manager.Home, "beside")
	r.VersionFolder("v1.9.0", `exec "`+r.Bin+`" --sim-version v1.9.0 "$@"`, "args = [\"--max-clients\", \"11\"]\nconfig = \"more.ini\"\n"+
		"[[sidecar]]\nname = \"beside\"\nbinary = \"beside.sh\"\nargs = [\"x\"]\nenv = { FILE = \""+beside+"\" }\n")
	r.File("versions/v1.9.0/more.ini", "http-max-response-time-ms = 77\n")
	r.File("versions/v1.9.0/beside.sh", "#!/bin/sh\necho \"$1\" > \"$FILE\"\nexec sleep 1000\n")
	r.VersionFolder("v1.9.1", `echo "error 2026-11-21T00:00:00.000 nodeos main.cpp:1 main ] it has no libz" >&2; exit 254`, "")
	r.VersionFolder("v1.9.2", "exit 0", "binaries = 3\n")
	r.VersionFolder("v1.9.3", "exit 0", "args = [\"--data-dir\", \"/\"]\n")
	r.Up()
	ctx, h := t.Context(), r.home
	says := func() string { return noderig.Must[nodeapi.Info](t)(r.Client.Info(ctx)).Version }
	is := func(tag string) {
		t.Helper()
		v := h.View()
		link, err := os.Readlink(filepath.Join(r.Cfg.Manager.Home, "current"))
		if v.Tag != tag || v.StartedTag != tag || err != nil || link != "versions/"+tag || r.Supervisor.Status().Tag != tag || r.Supervisor.Status().State != node.StateRunning {
			t.Errorf("it is not %s: %+v, current -> %s, %s", tag, v, link, r.Supervisor.Status())
		}
	}
	is("genesis")
	first, genesis := h.View().Config, says()
	pid := r.Supervisor.Status().PID
	if err := h.Become(ctx, "", "", quiet); err != nil {
		t.Fatal(err)
	}
	if now := r.Supervisor.Status().PID; now == pid {
		t.Error("the node was not started anew")
	}
	is("genesis")

	var told []string
	if err := h.Become(ctx, "v1.9.0", "", func(_ int, text string) { told = append(told, text) }); err != nil {
		t.Fatal(err)
	}
	is("v1.9.0")
	ini := string(noderig.Must[[]byte](t)(os.ReadFile(filepath.Join(r.Cfg.Node.ConfigDir, "config.ini"))))
	if says() != "v1.9.0" || !strings.Contains(ini, "http-max-response-time-ms = 77") || h.configs.Version != "genesis" || len(told) != 3 {
		t.Errorf("after the upgrade: %s, config.ini:\n%s, %+v, told %q", says(), ini, h.configs.configIndex, told)
	}
	kit.AwaitEqual(t, 10*time.Second, "the sidecar's output", func() string { // it starts once the node is up
		text, _ := os.ReadFile(beside)
		return string(text)
	}, "x\n")

	// A missing or invalid version does not stop the node.
	pid = r.Supervisor.Status().PID
	for _, c := range []struct{ tag, config, want string }{
		{"v7", "", "there is no version v7"},
		{"", "0123456789abcdef", "no such configuration"},
		{"v1.9.2", "", "unknown key"},
		{"v1.9.3", "", "--data-dir is refused"},
	} {
		if err := h.Become(ctx, c.tag, c.config, quiet); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if r.Supervisor.Status().PID != pid {
		t.Error("the node was stopped for a version that cannot be run")
	}
	is("v1.9.0")

	// A version that exits at once reports the reason and is not restarted.
	err := h.Become(ctx, "v1.9.1", "", quiet)
	if err == nil || !strings.Contains(err.Error(), "unknown (code 254)") || !strings.Contains(err.Error(), "it has no libz") || !strings.Contains(err.Error(), "hint: ") {
		t.Errorf("a bad binary: %v", err)
	}
	if v := h.View(); v.Tag != "v1.9.1" || h.configs.Version != "v1.9.0" {
		t.Errorf("after a bad binary: %+v, before: %s", v, h.configs.Version)
	}
	if err := h.Become(ctx, "v1.9.0", "", quiet); err != nil {
		t.Fatal(err)
	}
	is("v1.9.0")
	if err := h.Become(ctx, "genesis", "", quiet); err != nil {
		t.Fatal(err)
	}
	is("genesis")
	if says() != genesis {
		t.Errorf("it says %s", says())
	}

	// A configuration that gives a valid config.ini, but that nodeos refuses.
	r.Template("agent-name = two\nno-such-option = 1\n")
	h.checkDisk()
	bad := h.View().OfferedConfig
	if err := h.Become(ctx, "", bad, quiet); bad == "" || err == nil || !strings.Contains(err.Error(), "no-such-option") {
		t.Errorf("a bad configuration %q: %v", bad, err)
	}
	if v := h.View(); v.Config != bad || v.OfferedConfig != "" {
		t.Errorf("with a bad configuration: %+v", v)
	}
	if err := h.Become(ctx, "", first, quiet); err != nil {
		t.Fatal(err)
	}
	h.follow(clusterSays("", bad))
	if v := h.View(); v.Config != first || v.OfferedConfig != bad {
		t.Errorf("back: %+v", v)
	}
	// After a crash the node returns with the adopted configuration, whatever is on disk.
	r.Template("agent-name = three\n")
	h.checkDisk()
	good := h.View().OfferedConfig
	restarts := r.Supervisor.Status().Restarts
	r.Supervisor.Kill()
	r.Until("killed", func() bool {
		st := r.Supervisor.Status()
		return st.State == node.StateRunning && st.Restarts > restarts
	})
	if v := h.View(); v.Config != first || v.OfferedConfig != good || good == "" {
		t.Errorf("after a crash of the node: %+v", v)
	}
	if err := h.Become(ctx, "", good, quiet); err != nil {
		t.Fatal(err)
	}
	if v := h.View(); v.Config != good || v.OfferedConfig != "" {
		t.Errorf("with the good one: %+v", v)
	}
	is("genesis")

	// A cancelled call does not leave the node down.
	given, cancel := context.WithCancel(ctx)
	if err := h.Become(given, "", "", func(percent int, _ string) {
		if percent == 0 {
			cancel()
		}
	}); err == nil {
		t.Error("it went on although nobody waits")
	}
	starts := r.Supervisor.Status().Starts
	r.Until("up again", func() bool { st := r.Supervisor.Status(); return st.State == node.StateRunning && st.Starts >= starts })
}

// TestABrokenVersionIsNoCrash: a node whose version cannot run stays down with the reason, and its manager stays up.
func TestABrokenVersionIsNoCrash(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.VersionFolder("v2.0.0", "exit 0", "colour = \"red\"\n")
	if err := os.Symlink("versions/v2.0.0", filepath.Join(r.Cfg.Manager.Home, "current")); err != nil {
		t.Fatal(err)
	}
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	err := r.StartNode(t.Context())
	if err == nil || !strings.Contains(err.Error(), "colour: unknown key") || r.Supervisor.Status().LastExit.Cause != node.CauseCannotStart {
		t.Errorf("%v, %s", err, r.Supervisor.Status())
	}
	if v := r.home.View(); v.Tag != "v2.0.0" || v.StartedTag != "" {
		t.Errorf("%+v", v)
	}
	if err := r.home.Become(t.Context(), "genesis", "", quiet); err != nil {
		t.Fatal(err)
	}
	if v := r.home.View(); v.Tag != "genesis" || v.StartedTag != "genesis" {
		t.Errorf("%+v", v)
	}
}

// TestACrashWhileSwitchingLeavesAHomeThatBoots kills the process after each disk change of a switch of version and configuration
// (node/versions covers the changes of the link): the next process starts either the old or the new version, complete, with the configuration
// on disk, and the switch can be repeated.
func TestACrashWhileSwitchingLeavesAHomeThatBoots(t *testing.T) {
	points := map[string]bool{}
	for n := 1; ; n++ {
		if n > 20 {
			t.Fatal("the switch never came through")
		}
		r := newRig(t)
		r.VersionFolder("v1.9.0", "exit 0", "args = [\"--max-clients\", \"11\"]\n")
		h := noderig.Must[*Updater](t)(r.openHome())
		r.Template("agent-name = two\n")
		helper := exec.Command(noderig.Must[string](t)(os.Executable()), "-test.run=^$")
		helper.Env = append(os.Environ(), "MANAGER_TEST_HOME="+r.Cfg.Manager.Home, "MANAGER_TEST_CONFIG="+h.View().Config, "MANAGER_TEST_KILL="+strconv.Itoa(n), "MANAGER_TEST_ADDRS="+r.Cfg.Node.HTTP+" "+r.Cfg.Node.P2P+" "+r.Bin)
		out, err := helper.CombinedOutput()
		if err == nil {
			break
		}
		if status, ok := helper.ProcessState.Sys().(syscall.WaitStatus); !ok || status.Signal() != syscall.SIGKILL {
			t.Fatalf("%v\n%s", err, out)
		}
		points[strings.TrimSpace(string(out))] = true
		h = noderig.Must[*Updater](t)(r.openHome())
		p, err := h.Program(t.Context())
		if err != nil {
			t.Fatalf("killed at %d, %s: %v", n, out, err)
		}
		if whole := map[string]int{"genesis": 0, "v1.9.0": 2}; len(p.Args)-len(r.Cfg.Node.Args) != whole[p.Tag] || p.Tag != h.View().Tag {
			t.Errorf("killed at %d, %s: it starts %+v", n, out, p)
		}
		if err := h.Prepare(t.Context(), p); err != nil {
			t.Errorf("killed at %d, %s: %v", n, out, err)
		}
		ini := string(noderig.Must[[]byte](t)(os.ReadFile(filepath.Join(r.Cfg.Node.ConfigDir, "config.ini"))))
		if !strings.Contains(ini, "agent-name = two") || h.View().OfferedConfig != "" {
			t.Errorf("killed at %d, %s: %+v, config.ini:\n%s", n, out, h.View(), ini)
		}
		if err := h.switchTo(noderig.Must[version](t)(h.version("v1.9.0")), h.adopted); err != nil || h.View().Tag != "v1.9.0" {
			t.Errorf("killed at %d, %s: again: %v, %+v", n, out, err, h.View())
		}
	}
	if len(points) != 4 {
		t.Errorf("killed at %v", slices.Sorted(maps.Keys(points)))
	}
}

// turnAndDie is the main function of the killed process.
func turnAndDie(home string) error {
	addrs := strings.Fields(os.Getenv("MANAGER_TEST_ADDRS"))
	c := noderig.Config(home, addrs[2], addrs[0], addrs[1])
	h, err := Open(c, Options{Node: new(local.Node), Settings: rigSettings(c), Alarm: func(string, string, string) {}, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	left, err := strconv.Atoi(os.Getenv("MANAGER_TEST_KILL"))
	if err != nil {
		return err
	}
	h.step = func(op string) {
		if left--; left == 0 {
			_, _ = os.Stdout.WriteString(op)
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
	}
	v, err := h.version("v1.9.0")
	if err != nil {
		return err
	}
	before, err := h.configOf(os.Getenv("MANAGER_TEST_CONFIG"))
	if err != nil {
		return err
	}
	return h.switchTo(v, before)
}
