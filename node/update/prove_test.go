package update

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/nodeapi"
	"roundtable/test/noderig"
)

// TestRowSays compares strings and other JSON values.
func TestRowSays(t *testing.T) {
	const row = `{"text":"yes","number":7,"big":"18446744073709551615","flag":true,"nothing":null,"list":[1,2]}`
	for _, c := range []struct {
		field, value string
		want         bool
	}{
		{"text", "yes", true}, {"text", "ye", false}, {"text", `"yes"`, false}, {"number", "7", true}, {"number", "7.0", false}, {"big", "18446744073709551615", true},
		{"flag", "true", true}, {"flag", "1", false}, {"nothing", "null", true}, {"list", "[1,2]", true},
	} {
		got, what, err := rowMatches([]json.RawMessage{json.RawMessage(row), json.RawMessage(`{"text":"second"}`)}, fsm.TableRow{Table: "t", Field: c.field, Value: c.value})
		if err != nil || got != c.want || !strings.HasPrefix(what, c.field+" is ") {
			t.Errorf("%+v: %v, %q, %v", c, got, what, err)
		}
	}
	if got, what, err := rowMatches(nil, fsm.TableRow{Table: "t", Field: "f"}); got || err != nil || !strings.Contains(what, "no such row") {
		t.Errorf("no row: %v %q %v", got, what, err)
	}
	for _, row := range []string{row, `"00ff"`} { // a missing field; rows of a contract without an ABI
		if got, _, err := rowMatches([]json.RawMessage{json.RawMessage(row)}, fsm.TableRow{Table: "t", Field: "f", Value: ""}); got || err == nil {
			t.Errorf("%s: %v %v", row, got, err)
		}
	}
}

// TestTheNodeOfAMember covers the controllers' requests to a running, signing node.
func TestTheNodeOfAMember(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	rows, features := filepath.Join(r.Cfg.Manager.Home, "rows"), filepath.Join(r.Cfg.Manager.Home, "features")
	r.Cfg.Node.Args = append(r.Cfg.Node.Args, "--sim-table", rows, "--sim-feature-file", features)
	r.Up()
	ctx, h := t.Context(), r.home

	never, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := h.Prove(never, func() chain.Slot { return 0 }, func() bool { return true }, quiet); err == nil || !strings.Contains(err.Error(), "has not recovered: ") {
		t.Errorf("a chain that stands still: %v", err)
	}
	now := chain.SlotAt(time.Now().UnixMilli())
	r.Gate.Permit(gate.Permit{Epoch: 1, First: now, Last: now + 600})
	if err := r.Resume(ctx); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var told []string
	asked := 0
	if err := h.Prove(ctx, func() chain.Slot { return 0 }, func() bool { asked++; return asked > 2 }, func(percent int, text string) {
		mu.Lock()
		defer mu.Unlock()
		told = append(told, fmt.Sprintf("%d %s", percent, text))
	}); err != nil {
		t.Fatal(err)
	}
	all := strings.Join(told, "\n")
	for _, want := range []string{"54 block 3 of 5", "it has no p2p peers yet", "100 it has recovered"} {
		if !strings.Contains(all, want) {
			t.Errorf("it did not say %q:\n%s", want, all)
		}
	}
	never, cancel = context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := h.Prove(never, func() chain.Slot { return now + 1000 }, func() bool { return true }, quiet); err == nil || !strings.Contains(err.Error(), "behind the best") {
		t.Errorf("a head that is behind: %v", err)
	}

	// Possible triggers of an upgrade.
	feature := fsm.Upgrade{Feature: "get_sender"}
	yes, what, err := h.Triggered(ctx, feature)
	if yes || err != nil || !strings.Contains(what, "not activated") {
		t.Errorf("before: %v %q %v", yes, what, err)
	}
	r.File("features", "GET_SENDER\n")
	r.triggered(feature, "GET_SENDER was activated in block #")
	r.triggered(fsm.Upgrade{Feature: strings.ToUpper("f0af56d2c5a48d60a4a5b5c903edfb7db3a736a94ed589d0b797df33ff9d3e1d")}, "GET_SENDER was activated in block #")
	row := fsm.Upgrade{Row: &fsm.TableRow{Code: "gov", Scope: "gov", Table: "versions", Key: "1", Field: "state", Value: "approved"}}
	if yes, what, err = h.Triggered(ctx, row); yes || err != nil || !strings.Contains(what, "no table versions of gov") {
		t.Errorf("no table: %v %q %v", yes, what, err)
	}
	r.File("rows", `{"code":"gov","scope":"gov","table":"versions","key":"0","row":{"state":"approved"}}`+"\n"+
		`{"code":"gov","scope":"gov","table":"versions","key":"1","row":{"state":"open"}}`+"\n")
	if yes, what, err = h.Triggered(ctx, row); yes || err != nil || !strings.Contains(what, `state is "open"`) {
		t.Errorf("another value: %v %q %v", yes, what, err)
	}
	r.File("rows", `{"code":"gov","scope":"gov","table":"versions","key":"1","row":{"state":"approved"}}`+"\n")
	r.triggered(row, `state is "approved"`)

	if what, err = h.Snapshot(ctx); err != nil || !strings.Contains(what, ".bin of block #") {
		t.Errorf("snapshot: %q %v", what, err)
	}

	// Stop at a block, then continue.
	head := noderig.Must[nodeapi.Info](t)(r.Client.Info(ctx)).HeadNum
	if err := h.Arm(ctx, head+4); err != nil {
		t.Fatal(err)
	}
	r.triggered(fsm.Upgrade{AtBlock: head + 4}, "the head is block #")
	if err := h.Disarm(ctx); err != nil {
		t.Fatal(err)
	}
	r.triggered(fsm.Upgrade{AtBlock: head + 6}, "the head is block #")
	if paused := noderig.Must[bool](t)(r.Client.Paused(ctx)); paused {
		t.Error("to take a stop back paused the node")
	}

	// A node that is killed during the proof gets another chance, but not one that crashes.
	failed := make(chan error, 1)
	seen := make(chan struct{})
	go func() {
		failed <- h.Prove(ctx, func() chain.Slot { return 0 }, func() bool { return false }, func(_ int, text string) {
			if text == "it has no p2p peers yet" {
				select {
				case seen <- struct{}{}:
				default:
				}
			}
		})
	}()
	<-seen
	killed := r.Supervisor.Status().PID
	r.Supervisor.Kill()
	r.Until("the node is back", func() bool {
		st := r.Supervisor.Status()
		return st.State == node.StateRunning && st.PID != killed
	})
	if err := syscall.Kill(r.Supervisor.Status().PID, syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
	if err := <-failed; !errors.Is(err, node.ErrExited) || strings.Contains(err.Error(), "killed (signal 9") {
		t.Errorf("got %v, want the crash that followed the kill", err)
	}
	if err := h.Arm(ctx, 1<<30); err != nil { // waits until the node answers
		t.Errorf("a node that is starting again: %v", err)
	}
}

// triggered waits until the node reports the trigger.
func (r *rig) triggered(up fsm.Upgrade, want string) {
	r.T.Helper()
	deadline := time.After(15 * time.Second)
	for {
		yes, what, err := r.home.Triggered(r.T.Context(), up)
		if err != nil {
			r.T.Fatal(err)
		}
		if yes {
			if !strings.Contains(what, want) {
				r.T.Errorf("%q, want %q", what, want)
			}
			return
		}
		_, changed := r.Monitor.View()
		select {
		case <-changed:
		case <-deadline:
			r.T.Fatalf("%+v: %s", up, what)
		}
	}
}

// TestResolve: the checksum for all members if the request names none.
func TestResolve(t *testing.T) {
	r := newRig(t)
	h := noderig.Must[*Updater](t)(r.openHome())
	source := filepath.Join(t.TempDir(), "nodeos-{version}")
	publish := func(version, text string) string {
		path := strings.ReplaceAll(source, "{version}", version)
		sum := fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
		for name, content := range map[string]string{path: text, path + ".sha256": sum + "\n"} {
			if err := os.WriteFile(name, []byte(content), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		return sum
	}
	ask := func(what, tag, given, want, wrong string) {
		t.Helper()
		sum, err := h.Resolve(t.Context(), fsm.Upgrade{Tag: tag, SHA256: given})
		if sum != want || (err == nil) != (wrong == "") || err != nil && !strings.Contains(err.Error(), wrong) {
			t.Errorf("%s: %q %v", what, sum, err)
		}
	}
	script := "#!/bin/sh\necho v1.9.5\n"
	first := publish("1.9.5", script)
	ask("nothing is fetched", "v1.9.5", "", "", "")
	next := *r.Cfg
	next.Upgrade.AutoInstall, next.Upgrade.Source = true, "file://"+source
	next.Upgrade.Folders = map[string]string{"v1.9.8": "/elsewhere"}
	h.Configure(&next)
	ask("given", "v1.9.5", first, "", "")
	ask("genesis", "genesis", "", "", "")
	ask("a folder elsewhere", "v1.9.8", "", "", "")
	ask("an asset", "v1.9.5", "", first, "")
	ask("no asset", "v1.9.6", "", "", "there is no ")
	r.VersionFolder("v1.9.7", "exit 0", "")
	publish("1.9.7", script)
	ask("a folder that was put there by hand", "v1.9.7", "", "", "")
	if what, err := h.Stage(t.Context(), fsm.Upgrade{Tag: "v1.9.5"}, quiet); err != nil || !strings.Contains(what, "sha256 "+first) {
		t.Fatalf("%s %v", what, err)
	}
	ask("one that was replaced", "v1.9.5", "", publish("1.9.5", script+"# other\n"), "")
	if _, err := h.Stage(t.Context(), fsm.Upgrade{Tag: "v1.9.5", SHA256: publish("1.9.5", script+"# other\n")}, quiet); err == nil || !strings.Contains(err.Error(), "from an asset with SHA-256 "+first) {
		t.Errorf("staged before it was replaced: %v", err)
	}
	next.Upgrade.Source = "file:///nowhere/nodeos-{version}"
	ask("a source that is gone", "v1.9.5", "", first, "")
}

// TestStage: a version is staged only if it runs here and reports its tag.
func TestStage(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.VersionFolder("v1.9.0", `exec "`+r.Bin+`" --sim-version v1.9.0 "$@"`, "")
	r.VersionFolder("v1.9.1", `exec "`+r.Bin+`" --sim-version v1.9.0 "$@"`, "")
	r.VersionFolder("v1.9.2", "exit 3", "")
	r.VersionFolder("v1.9.3", `exec "`+r.Bin+`" --sim-version v1.9.3 "$@"`, "config = \"more.ini\"\n")
	r.File("versions/v1.9.3/more.ini", "signature-provider = EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV=KEY:5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3\n")
	r.File("elsewhere/nodeos", "#!/bin/sh\nexec \""+r.Bin+"\" --sim-version v1.9.4 \"$@\"\n")
	r.File("elsewhere/run.toml", "[node]\nbinary = \"nodeos\"\n")
	h := noderig.Must[*Updater](t)(r.openHome())
	for _, c := range []struct{ tag, want string }{
		{"v1.9.0", "v1.9.0 reports v1.9.0 (folder)"}, {"genesis", "genesis reports the version of node.path"},
	} {
		what, err := h.Stage(t.Context(), fsm.Upgrade{Tag: c.tag}, quiet)
		if err != nil || !strings.HasPrefix(what, c.want) {
			t.Errorf("%+v: %q, %v", c, what, err)
		}
	}
	for _, c := range []struct{ tag, want string }{
		{"v1.9.1", `reports version "v1.9.0"`}, {"v1.9.2", "reported no version"}, {"v1.9.3", "the same for all members"}, {"v1.9.4", "version v1.9.4 is not installed"}, {"../x", "not a valid tag"},
	} {
		if _, err := h.Stage(t.Context(), fsm.Upgrade{Tag: c.tag}, quiet); err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "hint: ") && c.tag != "v1.9.3" || strings.Contains(err.Error(), "5KQ") {
			t.Errorf("%+v: %v", c, err)
		}
	}
	// Changed settings take effect immediately.
	next := *r.Cfg
	next.Upgrade.Folders = map[string]string{"v1.9.4": filepath.Join(r.Cfg.Manager.Home, "elsewhere")}
	next.Upgrade.Rollout, next.Upgrade.StepTimeout = "manual", 0
	next.Upgrade.Hook = r.File("hook", "#!/bin/sh\nenv | grep ^ROUNDTABLE_ | sort | tee \"$0.env\"\n[ \"$ROUNDTABLE_TAG\" = v1.9.0 ]\n")
	before := h.View()
	h.Configure(&next)
	if v := h.View(); v.Auto || v.Limit != 0 || !before.Auto || before.Limit == 0 {
		t.Errorf("before %+v, after %+v", before, v)
	}
	if what, err := h.Stage(t.Context(), fsm.Upgrade{Tag: "v1.9.4"}, quiet); err != nil || what != "v1.9.4 reports v1.9.4 (folder)" {
		t.Errorf("a folder elsewhere: %q %v", what, err)
	}
	if what, err := h.Stage(t.Context(), fsm.Upgrade{Tag: "v1.9.4", SHA256: strings.Repeat("0", 64)}, quiet); err != nil ||
		!strings.HasSuffix(what, "not checked: the folder was created manually") {
		t.Errorf("a folder elsewhere, with a checksum: %q %v", what, err)
	}
	h.Node.Monitor = node.NewMonitor(node.MonitorConfig{Client: noderig.Must[*nodeapi.Client](t)(nodeapi.New(nodeapi.Config{Addr: r.Cfg.Node.HTTP}))})
	if err := h.Ready(t.Context(), fsm.Upgrade{Tag: "v1.9.0"}); err != nil {
		t.Errorf("the hook: %v\n%s", err, r.Said())
	}
	want := "ROUNDTABLE_BLOCK=0\nROUNDTABLE_HOME=" + r.Cfg.Manager.Home + "\nROUNDTABLE_MEMBER=m1\nROUNDTABLE_TAG=v1.9.0\n"
	if got, err := os.ReadFile(next.Upgrade.Hook + ".env"); string(got) != want {
		t.Errorf("the hook's environment: got %q, %v, want %q", got, err, want)
	}
	if err := h.Ready(t.Context(), fsm.Upgrade{Tag: "v1.9.4"}); err == nil || !strings.Contains(err.Error(), "exit code 1") || strings.Contains(err.Error(), "ROUNDTABLE_TAG") {
		t.Errorf("a hook that says no: %v", err)
	}
}
