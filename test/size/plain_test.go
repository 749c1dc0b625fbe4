package size

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// startPlain starts a nodeos without a manager. remove kills it and deletes its folder.
func (c *cluster) startPlain(settings string, args ...string) (client *nodeapi.Client, remove func()) {
	t := c.T
	t.Helper()
	dir, address := kit.Mkdir(t, c.Dir, "plain"), box.FreeAddress(t)
	kit.WriteFile(t, filepath.Join(dir, "config.ini"), c.settings+settings+fmt.Sprintf(
		"plugin = eosio::chain_api_plugin\nhttp-server-address = %s\np2p-listen-endpoint = %s\n", address, box.FreeAddress(t)))
	log, err := os.Create(dir + ".log")
	box.Must(t, err)
	defer log.Close()
	process := exec.Command(nodeos, append(args, "--config-dir", dir, "--data-dir", dir)...)
	process.Stderr = log
	box.Must(t, process.Start())
	remove = sync.OnceFunc(func() {
		_, _ = process.Process.Kill(), process.Wait() // it may have ended already
		box.Must(t, os.RemoveAll(dir))
	})
	t.Cleanup(remove)
	return c.clientOf(address), remove
}

func (c *cluster) clientOf(address string) *nodeapi.Client {
	client, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(address, "http://")})
	box.Must(c.T, err)
	c.T.Cleanup(client.Close)
	return client
}

// awaitCaughtUp waits until a node's head is at most a second old.
func (c *cluster) awaitCaughtUp(client *nodeapi.Client) {
	c.T.Helper()
	c.Eventually(patience, "a recent block", func(ctx context.Context) error {
		info, err := client.Info(ctx)
		if age := time.Since(info.HeadTime.Time); err == nil && (age > time.Second || info.HeadNum < 2) {
			return fmt.Errorf("got block %d, which is %s old", info.HeadNum, age)
		}
		return err
	})
}

// firstSnapshot begins the chain, and returns a snapshot of it with a state of that size.
func (c *cluster) firstSnapshot(mib int) (path string) {
	c.T.Helper()
	client, remove := c.startPlain(fmt.Sprintf("producer-name = eosio\nplugin = eosio::producer_api_plugin\n"+
		"signature-provider = %s=KEY:%s\n", c.key.Public(), c.key.Export()),
		"--enable-stale-production", "--genesis-json", filepath.Join(c.Dir, "genesis.json"))
	defer remove()
	c.awaitCaughtUp(client)
	small, err := client.CreateSnapshot(c.T.Context())
	box.Must(c.T, err)
	path = filepath.Join(c.Dir, "first.bin")
	inflate(c.T, small.Path, path, mib)
	return path
}
