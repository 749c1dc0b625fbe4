package update

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/node"
	"roundtable/test/fakes"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// TestKeysOfARemoteSigner: the node waits until the signer has told its keys, which are then in config.ini as questions to the gate. A key
// that the signer gets later is offered for a rollout. A node whose keys are known starts without its signer.
func TestKeysOfARemoteSigner(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	k := fakes.NewKeosd(t, kit.LoopbackAddress(t))
	first, second := noderig.Must[*k1.PrivateKey](t)(k1.Generate(rand.Reader)), noderig.Must[*k1.PrivateKey](t)(k1.Generate(rand.Reader))
	k.Import("bp", first)
	k.Lock("bp")
	k.Start()
	r.Cfg.Signer = config.Signer{Kind: "keosd", URL: k.URL, Timeout: config.Duration(time.Minute)}
	open := func() {
		t.Helper()
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
	}
	providers := func(keys ...*k1.PrivateKey) {
		t.Helper()
		text := string(noderig.Must[[]byte](t)(os.ReadFile(filepath.Join(r.Cfg.Node.ConfigDir, "config.ini"))))
		for _, key := range keys {
			if line := "signature-provider = " + key.Public().String() + "=KEOSD:unix://" + r.Cfg.Socket() + "\n"; !strings.Contains(text, line) {
				t.Errorf("no %s", line)
			}
		}
		if n := strings.Count(text, "signature-provider"); n != len(keys) || strings.Contains(text, "=KEY:") {
			t.Errorf("%d signers in:\n%s", n, text)
		}
	}
	running := func() bool { return r.Supervisor.Status().State == node.StateRunning }

	open()
	r.Until("held back", func() bool {
		st := r.Supervisor.Status()
		return st.State == node.StateBackoff && st.PID == 0 && strings.Contains(st.Reason, "cleos wallet unlock")
	})
	k.Unlock("bp")
	r.Until("started", running)
	providers(first)

	state := controltest.NewGroup(clusterSays("", ""), nil)
	r.follows(state)
	k.Import("bp", second)
	v := noderig.Await(t, r.home, "offered", func(v operations.UpdaterView) bool { return v.OfferedConfig != "" })
	if err := r.home.Become(t.Context(), "", v.OfferedConfig, quiet); err != nil {
		t.Fatal(err)
	}
	providers(first, second)
	r.End()

	k.Stop()
	open()
	r.Until("started without the signer", running)
	providers(first, second)
	if v := r.View(); v.Healthy || !strings.Contains(v.Reason, "connection refused; start it") {
		t.Errorf("a member that cannot sign: %+v", v)
	}
}

func TestAnInheritedNodeIsRestartedForTheActiveKey(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.Up()
	r.Produce()

	// An earlier manager started the node before the key was in the key file.
	path := filepath.Join(r.Cfg.Node.ConfigDir, "config.ini")
	ini := string(noderig.Must[[]byte](t)(os.ReadFile(path)))
	old := noderig.Must[*k1.PrivateKey](t)(k1.Generate(rand.Reader)).Public().String()
	r.File("config.ini", strings.ReplaceAll(ini, r.BlockKeys()[0], old), r.Cfg.Node.ConfigDir)
	r.home.Adopt(t.Context(), node.Kept{
		Program:     noderig.Must[node.Program](t)(r.home.Chosen()),
		StartedWith: func(_, _ []byte) bool { return false },
	})
	kit.AwaitValue(t, 20*time.Second, "unable to sign", r.NeedsRestartToSign, func(needs bool) bool { return needs })

	before := r.Supervisor.Status().Starts
	r.home.restartForKeys(t.Context(), clusterSays("", ""))
	if got := r.Supervisor.Status().Starts; got != before+1 {
		t.Errorf("got %d starts, want %d", got, before+1)
	}
	if got := string(noderig.Must[[]byte](t)(os.ReadFile(path))); got != ini {
		t.Errorf("got the config.ini\n%s\nwant\n%s", got, ini)
	}
}
