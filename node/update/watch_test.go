package update

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/control/controltest"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/test/noderig"
)

var errNoLeader = errors.New("no leader")

// TestFilesAndStateAreFollowed: a template replaced by an editor, one at another path, an overlay, a refusal.
func TestFilesAndStateAreFollowed(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.File("nodeos.ini", "max-clients = 3\n")
	h := noderig.Must[*Updater](t)(r.openHome())
	if err := h.configs.update(func(k *configIndex) { k.Overlay = "max-clients = 4\n" }); err != nil {
		t.Fatal(err)
	}
	h = noderig.Must[*Updater](t)(r.openHome()) // with the last known overlay
	first := h.View().Config
	state := controltest.NewGroup(clusterSays("", ""), nil) // an older state, from before the overlay
	state.FailBarriers(errNoLeader)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- h.Run(ctx, state) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	offers := func(v operations.UpdaterView) bool { return v.OfferedConfig != "" }

	// The state is ignored until it is known to be current; otherwise the overlay would seem to be gone.
	replaced := filepath.Join(r.Cfg.Manager.Home, "nodeos.ini.new")
	if err := os.WriteFile(replaced, []byte("agent-name = other\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(replaced, r.Cfg.Node.ConfigTemplate); err != nil {
		t.Fatal(err)
	}
	second := noderig.Await(t, h, "a template by rename", offers).OfferedConfig
	if conf := noderig.Must[configuration](t)(h.configOf(second)); conf.Overlay != "max-clients = 4\n" || conf.Template != "agent-name = other\n" {
		t.Errorf("offered: %+v", conf)
	}
	state.Replace(clusterSays("max-clients = 5\n", ""))
	state.FailBarriers(nil)
	third := noderig.Await(t, h, "an overlay", func(v operations.UpdaterView) bool { return offers(v) && v.OfferedConfig != second }).OfferedConfig
	if conf := noderig.Must[configuration](t)(h.configOf(third)); conf.Overlay != "max-clients = 5\n" {
		t.Errorf("offered: %+v", conf)
	}
	state.Replace(clusterSays("max-clients = 5\n", third))

	next := *r.Cfg
	next.Node.ConfigTemplate = r.File("elsewhere.ini", "agent-name = third\n")
	h.Configure(&next)
	fourth := noderig.Await(t, h, "another file", func(v operations.UpdaterView) bool { return offers(v) && v.OfferedConfig != third }).OfferedConfig
	if refused := noderig.Must[*configs](t)(openConfigs(h.configs.dir)).Refused; refused != third {
		t.Errorf("what the state says that failed here is not kept: %q", refused)
	}
	r.File("elsewhere.ini", "agent-name = fourth\n")
	noderig.Await(t, h, "a change of the other file", func(v operations.UpdaterView) bool { return offers(v) && v.OfferedConfig != fourth })
	if v := h.View(); v.Config != first {
		t.Errorf("it was adopted without being asked for: %+v", v)
	}
}

// TestTidy: after a switch unused files are removed, but not during an operation that may need them.
func TestTidy(t *testing.T) {
	r := newRig(t)
	h := noderig.Must[*Updater](t)(r.openHome())
	for i := range 6 {
		tag := "v1.0." + strconv.Itoa(i)
		r.VersionFolder(tag, "exit 0", "")
		note := r.File("versions/"+tag+"/.staged.json", "{}")
		at := time.Now().Add(time.Duration(i-10) * time.Hour)
		if err := os.Chtimes(note, at, at); err != nil {
			t.Fatal(err)
		}
	}
	next := *r.Cfg
	next.Upgrade.Keep = 1
	h.Configure(&next)
	for _, tag := range []string{"v1.0.1", "v1.0.2"} {
		if err := h.switchTo(noderig.Must[version](t)(h.version(tag)), h.adopted); err != nil {
			t.Fatal(err)
		}
	}
	left := func() string {
		var list []string
		for _, v := range noderig.Must[[]os.DirEntry](t)(os.ReadDir(filepath.Join(r.Cfg.Manager.Home, "versions"))) {
			list = append(list, v.Name())
		}
		return strings.Join(list, " ")
	}
	all := left()
	s := clusterSays("", "")
	s.Homes["m1"] = fsm.Home{Tag: "v1.0.2", Reported: fsm.NodeReport{Tag: "v1.0.3"}}
	h.cleanUp(s)
	if left() != all {
		t.Error("it tidied although nothing was switched: ", left())
	}
	h.needsCleanup.Store(true)
	s.Operations = []fsm.Operation{{ID: 1, Kind: fsm.KindRestart, Roll: &fsm.Roll{}, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepValidate}}}}
	h.cleanUp(s)
	if left() != all {
		t.Error("it tidied while an operation runs: ", left())
	}
	s.Operations = nil
	h.cleanUp(s)
	if got := left(); got != "genesis v1.0.1 v1.0.2 v1.0.3 v1.0.5" {
		t.Error("left: ", got)
	}
	if !strings.Contains(r.Said(), "versions=\"v1.0.4 v1.0.0\"") {
		t.Error(r.Said())
	}
}
