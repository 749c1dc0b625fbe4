package update

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"roundtable/cluster/control/controltest"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/noderig"
)

const blsKey = "PUB_BLS_x"

// blsLine is a template with a finalizer key.
const blsLine = "signature-provider = " + blsKey + "=KEY:PVT_BLS_y\n"

// withKey is a state in which these members' nodes have the key.
func withKey(ids ...string) *fsm.State {
	s := clusterSays("", "")
	s.Members = map[string]fsm.Member{"m1": {ID: "m1"}, "m2": {ID: "m2"}}
	for _, id := range ids {
		s.Members[id] = fsm.Member{ID: id, Finalizers: []string{"PUB_BLS_z", blsKey}}
	}
	return s
}

// TestAnothersFinalizerKey: a configuration with it is not offered, rolled out, adopted at startup or started.
func TestAnothersFinalizerKey(t *testing.T) {
	r := newRig(t)
	h := noderig.Must[*Updater](t)(r.openHome())
	first := h.View().Config
	h.follow(withKey("m1"))
	r.Template(blsLine)
	h.checkDisk()
	own := h.View().OfferedConfig
	if own == "" {
		t.Fatal("a key that nobody else has is not offered")
	}
	h.follow(withKey("m2"))
	for range 2 {
		h.checkDisk()
	}
	alarms := r.Alarms()
	if v := h.View(); v.OfferedConfig != "" || len(alarms) != 1 || !strings.HasPrefix(alarms[0], "config m1: "+rejectedPrefix) || !strings.Contains(alarms[0], blsKey+" is the finalizer key of m2") || strings.Contains(alarms[0], "PVT") {
		t.Errorf("%+v, alarms %q", v, alarms)
	}
	if err := h.Become(t.Context(), "", own, quiet); !node.IsConfigError(err) { // there is no node to stop
		t.Errorf("offered before the other had it: %v", err)
	}

	h = noderig.Must[*Updater](t)(r.openHome())
	if v := h.View(); v.Config != first || h.configs.Others[blsKey] != "m2" {
		t.Errorf("adopted at a start: %+v, %+v", v, h.configs.configIndex)
	}
	if err := h.switchTo(version{Tag: "genesis"}, noderig.Must[configuration](t)(h.configOf(own))); err != nil { // adopted before the other member had the key
		t.Fatal(err)
	}
	h = noderig.Must[*Updater](t)(r.openHome())
	p := noderig.Must[node.Program](t)(h.Program(t.Context()))
	if err := h.Prepare(t.Context(), p); !node.IsConfigError(err) || len(*h.finalizers.Load()) != 0 || h.View().StartedTag != "" {
		t.Errorf("started: %v, keys %q, %+v", err, *h.finalizers.Load(), h.View())
	}
	h.follow(withKey())
	if err := h.Prepare(t.Context(), p); err != nil || !slices.Equal(*h.finalizers.Load(), []string{blsKey}) || h.View().StartedTag != "genesis" {
		t.Errorf("when nobody else has it: %v, keys %q, %+v", err, *h.finalizers.Load(), h.View())
	}
	if len(h.configs.Others) != 0 || !noderig.Must[*configs](t)(openConfigs(h.configs.dir)).same(h.configs.configIndex) {
		t.Errorf("kept: %+v", h.configs.configIndex)
	}
}

// follows runs the updater's Run until the test ends.
func (r *rig) follows(s *controltest.Group) { r.followed(s) }

// followed is follows until stop.
func (r *rig) followed(s *controltest.Group) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.home.Run(ctx, s) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			r.T.Error(err)
		}
	})
	r.T.Cleanup(stop)
	return stop
}

// bls makes genesis a nodeos that accepts finalizer keys, which the stand-in does not.
func (r *rig) bls() {
	r.File("versions/genesis/nodeos", "#!/bin/sh\nsed -i '/PUB_BLS/d' \"$2/config.ini\"\nexec \""+r.Bin+"\" \"$@\"\n")
	r.File("versions/genesis/run.toml", "[node]\nbinary = \"nodeos\"\n")
}

// TestANodeWithAnothersKeyIsStopped: it started before the state was known. The manager stays up and keeps it down with the reason, until the
// other member no longer has the key or the template has another one.
func TestANodeWithAnothersKeyIsStopped(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.bls()
	r.Template(blsLine)
	state := controltest.NewGroup(withKey("m1"), nil)
	r.Up()
	r.follows(state)
	if r.home.Clash(withKey("m1")) {
		t.Error("nobody else has its key, and yet it is stopped")
	}
	stopped := func() {
		t.Helper()
		s := withKey("m2")
		state.Replace(s)
		if !r.home.Clash(s) {
			t.Fatal("the key is not found")
		}
		r.Until("stopped", func() bool {
			st := r.Supervisor.Status()
			return cannotStart(st) && strings.Contains(st.Reason, blsKey+" is the finalizer key of m2") && len(*r.home.finalizers.Load()) == 0
		})
		if alarms := r.Alarms(); len(alarms) == 0 || !strings.Contains(alarms[len(alarms)-1], notStartedPrefix) {
			t.Errorf("alarms %q", alarms)
		}
	}
	runs := func(what string) {
		t.Helper()
		r.Until(what, func() bool { return r.Supervisor.Status().State == node.StateRunning })
	}
	stopped()
	state.Replace(withKey("m1"))
	runs("the other has it no more")
	if keys := *r.home.finalizers.Load(); !slices.Equal(keys, []string{blsKey}) {
		t.Errorf("%q", keys)
	}
	stopped()
	r.Template("agent-name = other\n")
	runs("another template")
	noderig.Await(t, r.home, "adopted", func(v operations.UpdaterView) bool { return v.OfferedConfig == "" })
	if keys := *r.home.finalizers.Load(); len(keys) != 0 {
		t.Errorf("%q", keys)
	}
}
