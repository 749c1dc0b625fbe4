package node

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"roundtable/node/nodeapi"
	"roundtable/test/kit"
)

// SimChain is a producing simnodeos that is not supervised. Its exported parts serve package node_test.
type SimChain struct {
	t       *testing.T
	bin     string
	Dir     string // its data is in Dir/data
	genesis string
	http    string
	Client  *nodeapi.Client
	cmd     *exec.Cmd
}

// NewSimChain starts one; more are options for each of its starts.
func NewSimChain(t *testing.T, bin string, more ...string) *SimChain {
	t.Helper()
	c := &SimChain{t: t, bin: bin, Dir: t.TempDir(), genesis: newGenesis(t), http: kit.LoopbackAddress(t)}
	c.Client = must[*nodeapi.Client](t)(nodeapi.New(nodeapi.Config{Addr: c.http}))
	t.Cleanup(func() { c.End(syscall.SIGKILL); c.Client.Close() })
	c.start(append([]string{"--genesis-json", c.genesis}, more...)...)
	return c
}

func (c *SimChain) start(more ...string) {
	c.t.Helper()
	c.cmd = exec.Command(c.bin, append([]string{"--config-dir", c.Dir + "/config", "--data-dir", c.Dir + "/data", "-e", "--producer-name", "eosio",
		"--signature-provider", devPub + "=KEY:" + devPriv, "--http-server-address", c.http, "--p2p-listen-endpoint", kit.LoopbackAddress(c.t), "--chain-state-db-size-mb", "16",
		"--plugin", "eosio::chain_api_plugin", "--plugin", "eosio::producer_api_plugin", "--sim-calibration", "10ms"}, more...)...)
	if err := c.cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
}

// Past waits for a head above a height.
func (c *SimChain) Past(num uint32) (info nodeapi.Info) {
	c.t.Helper()
	kit.AwaitTrue(c.t, 30*time.Second, fmt.Sprint("a block after ", num), func() bool {
		var err error
		info, err = c.Client.Info(c.t.Context())
		return err == nil && info.HeadNum > num
	})
	return info
}

// standsStill waits until no block has come for two slots: a pause takes effect after the block being built (fact 24).
func (c *SimChain) standsStill() {
	c.t.Helper()
	head, since := uint32(0), time.Now()
	kit.AwaitTrue(c.t, 20*time.Second, "the head stands still", func() bool {
		if info, err := c.Client.Info(c.t.Context()); err != nil || info.HeadNum != head {
			head, since = info.HeadNum, time.Now()
		}
		return time.Since(since) > 1100*time.Millisecond
	})
}

// End sends a signal and waits for the exit.
func (c *SimChain) End(sig syscall.Signal) {
	if c.cmd != nil {
		_ = c.cmd.Process.Signal(sig)
		_ = c.cmd.Wait()
		c.cmd = nil
	}
}

// CopyTo copies folders of the data directory to another node's.
func (c *SimChain) CopyTo(dir string, folders ...string) {
	c.t.Helper()
	for _, f := range folders {
		to := filepath.Join(dir, "data", f)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			c.t.Fatal(err)
		}
		if out, err := exec.Command("cp", "-a", "--sparse=always", filepath.Join(c.Dir, "data", f), to).CombinedOutput(); err != nil {
			c.t.Fatal(err, string(out))
		}
	}
}
