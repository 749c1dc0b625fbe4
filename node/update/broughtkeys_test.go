package update

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/cluster/control/controltest"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/finalizer"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// newIdleRig is a home outside a sandbox, whose node is never run.
func newIdleRig(t *testing.T) *rig {
	r := &rig{Rig: &noderig.Rig{T: t, Cfg: noderig.Config(t.TempDir(), "missing", "127.0.0.1:1", "127.0.0.1:2")}}
	r.Cfg.Sandbox = false
	return r
}

// prepare opens the home and writes the node's files, as a manager's start does, and takes the node to be up.
func (r *rig) prepare() *Updater {
	r.T.Helper()
	u := noderig.Must[*Updater](r.T)(r.openHome())
	if err := u.Prepare(r.T.Context(), noderig.Must[node.Program](r.T)(u.Program(r.T.Context()))); err != nil {
		r.T.Fatal(err)
	}
	u.fallbackConfig(node.Status{State: node.StateRunning})
	return u
}

// nodeKeys returns the finalizer keys in the node's config.ini.
func (r *rig) nodeKeys() []string {
	ini := noderig.Must[[]byte](r.T)(os.ReadFile(filepath.Join(r.Cfg.Node.ConfigDir, "config.ini")))
	return finalizer.Keys(string(ini))
}

// earlierRelease makes the home look as if a release without the check had run its node with blsKey.
func (r *rig) earlierRelease() {
	r.Template(blsLine)
	r.prepare()
	r.File("node/config/config.ini", blsLine)
}

func TestWhichKeysANodeStartsWith(t *testing.T) {
	for name, tc := range map[string]struct {
		setUp func(r *rig)
		want  int
	}{
		"brought in the template":   {func(r *rig) { r.Template(blsLine) }, 0},
		"brought in the key file":   {func(r *rig) { r.File(finalizer.File, blsLine) }, 0},
		"brought later":             {func(r *rig) { r.prepare(); r.Template(blsLine) }, 0},
		"brought with a config.ini": {func(r *rig) { r.Template(blsLine); r.File("node/config/config.ini", blsLine) }, 0},
		"attached":                  {func(r *rig) { r.Template(blsLine); r.File(attachRecord, "{}") }, 1},
		"of an earlier release":     {(*rig).earlierRelease, 1},
		"attached, with a key file": {func(r *rig) { r.File(finalizer.File, blsLine); r.File(attachRecord, "{}") }, 1},
		"generated": {func(r *rig) {
			if err := finalizer.Generate(r.Cfg.Manager.Home); err != nil {
				r.T.Fatal(err)
			}
		}, 1},
		"retired and brought back": {func(r *rig) {
			r.earlierRelease()
			r.Template(finalizer.RetireLine(blsKey) + " " + finalizer.EvenIfActive)
			r.prepare()
			r.Template(blsLine)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newIdleRig(t)
			r.Template("")
			tc.setUp(r)
			for start := range 2 {
				reported := r.prepare().Finalizers()
				if got := r.nodeKeys(); len(got) != tc.want || !slices.Equal(got, reported) {
					t.Errorf("start %d: got keys %q, reported as %q, want %d", start+1, got, reported, tc.want)
				}
			}
		})
	}
}

func TestTheHolderGetsAFreeKeyByARollout(t *testing.T) {
	r := newIdleRig(t)
	r.Template(blsLine)
	u := r.prepare()
	u.checkDisk()
	u.setStanding(blsKey, finalizer.Free)
	s := withKey()
	if !u.planKeyRestart(s) {
		t.Error("a standby: got no restart, want one")
	}
	s.Lease = fsm.Lease{Epoch: 1, Holder: "m1"}
	got := u.planKeyRestart(s)
	if u.checkDisk(); got || u.View().OfferedConfig == "" {
		t.Errorf("the holder: got restart = %v and the offer %q, want only an offer", got, u.View().OfferedConfig)
	}
}

// A new member has the config.ini of the old producer, which still runs, and a spare key that nobody votes with.
func TestANewMemberDoesNotVoteWithTheOldNodesKey(t *testing.T) {
	t.Parallel()
	const spare = "PUB_BLS_spare"
	old, r := newRig(t), newRig(t)
	policy := old.File("policy", "bp "+blsKey+"\n+registered bp "+blsKey+"\n")
	old.Cfg.Node.Args = append(old.Cfg.Node.Args, "--sim-savanna", "--sim-finalizers", policy)
	old.Template(blsLine)
	old.Up()
	old.Produce()

	r.Cfg.Sandbox, r.Cfg.Node.Args, r.Cfg.Node.Peers = false, old.Cfg.Node.Args, []string{old.Cfg.Node.P2P}
	r.Template(blsLine + "signature-provider = " + spare + "=KEY:PVT_BLS_z\n")
	state := controltest.NewGroup(clusterSays("", ""), nil)
	r.Up()
	r.follows(state)
	await := func(what string, is func() bool) { t.Helper(); kit.AwaitTrue(t, noderig.Patience, what, is) }
	await("an alarm", func() bool { return strings.Contains(strings.Join(r.Alarms(), "\n"), "another node has voted") })
	await("the spare key, and a vote of the old node", func() bool {
		hasSpare := slices.Contains(r.nodeKeys(), spare)
		sample, _ := r.home.sampleVotes(t.Context())
		return hasSpare && sample.IsVoting(blsKey)
	})
	if keys, err := r.home.AllowFinalizer(); err == nil || slices.Contains(r.nodeKeys(), blsKey) {
		t.Fatalf("while the old node votes: allowed %q, and the node has %q; want a refusal", keys, r.nodeKeys())
	}
	got, active := r.home.queryRegistered(t.Context(), []string{blsKey, spare})
	if len(active) != 2 || !active[blsKey] || active[spare] {
		t.Errorf("got active = %v, want yes for the old key and no for the spare", active)
	}
	if len(got) != 2 || !got[blsKey] || got[spare] {
		t.Errorf("got the registrations %v, want yes for the old key and no for the spare", got)
	}

	old.End()
	await("the operator's word to count", func() bool { _, err := r.home.AllowFinalizer(); return err == nil })
	await("both keys and no problem", func() bool { return len(r.nodeKeys()) == 2 && r.home.Problems() == 0 })
}

func TestResetFreesNoKeyWhileTheNodeIsDown(t *testing.T) {
	r := newIdleRig(t)
	r.Template(blsLine)
	u := r.prepare()
	u.setStanding(blsKey, finalizer.InUse)
	if keys, err := u.AllowFinalizer(); err == nil || u.standing(blsKey) != finalizer.InUse {
		t.Errorf("got %q, %v and the standing %q, want a refusal", keys, err, u.standing(blsKey))
	}
}

func TestADeletedKeyOnlyNeedsARollout(t *testing.T) {
	r := newIdleRig(t)
	r.Template(blsLine)
	u := r.prepare()
	u.setStanding(blsKey, finalizer.InUse)
	for template, want := range map[string]string{blsLine: "delete its line", "max-clients = 7": "roundtable rollout"} {
		r.Template(template)
		u.checkDisk()
		if got := u.withheldProblem(); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

// While the key was out of the configuration, it may have been given to another node.
func TestAFreeKeyThatWasWithdrawnIsCheckedAgain(t *testing.T) {
	for name, tc := range map[string]struct {
		meanwhile string
		want      int
	}{
		"kept":      {blsLine, 1},
		"withdrawn": {"", 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newIdleRig(t)
			r.Template("")
			u := r.prepare()
			r.Template(blsLine)
			u.checkDisk()
			u.setStanding(blsKey, finalizer.Free)
			r.Template(tc.meanwhile)
			u.checkDisk()
			r.Template(blsLine)
			r.prepare()
			if got := r.nodeKeys(); len(got) != tc.want {
				t.Errorf("got keys %q, want %d", got, tc.want)
			}
		})
	}
}
