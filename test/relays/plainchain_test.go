package relays

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// nodeSettings suit many nodes without optimization on one small machine.
const nodeSettings = `chain-state-db-size-mb = 256
resource-monitor-not-shutdown-on-threshold-exceeded = true
abi-serializer-max-time-ms = 5000
http-max-response-time-ms = 5000
http-validate-host = false
connection-cleanup-period = 2
p2p-max-nodes-per-host = 50
`

// plainChain is a chain that one plain nodeos produces.
type plainChain struct {
	t            *testing.T
	dir, genesis string
	key          *k1.PrivateKey
	producer     *plainNode
	peer         string       // the address at which other nodes get its blocks
	delay        atomic.Int64 // of everything that they get there, as a time.Duration
}

func startChain(t *testing.T) *plainChain {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	box.WatchStalls(t)
	dir, err := os.MkdirTemp("", "rt-") // a short name, for the sockets
	box.Must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the logs are left in %s", dir)
			return
		}
		box.Must(t, os.RemoveAll(dir))
	})
	c := &plainChain{t: t, dir: dir}
	c.key, err = k1.Generate(rand.Reader)
	box.Must(t, err)
	genesis, err := drill.Genesis(c.key.Public().String(), time.Now().Add(-time.Hour))
	box.Must(t, err)
	c.genesis = kit.WriteFile(t, filepath.Join(dir, "genesis.json"), genesis)
	c.producer = c.newNode("producer", fmt.Sprintf("producer-name = eosio\nenable-stale-production = true\n"+
		"signature-provider = %s=KEY:%s\nplugin = eosio::producer_api_plugin\n", c.key.Public(), c.key.Export()))
	c.producer.start("--genesis-json", c.genesis)
	c.producer.awaitSynced()
	c.peer = c.startDelayingProxy()
	return c
}

func (c *plainChain) halt() {
	box.Must(c.t, post(c.t.Context(), c.producer.http, "producer/pause", "", new(any)))
}
func (c *plainChain) resume() {
	box.Must(c.t, post(c.t.Context(), c.producer.http, "producer/resume", "", new(any)))
}

// snapshot returns the file of a chain snapshot that is well after the first blocks.
func (c *plainChain) snapshot() string {
	c.t.Helper()
	box.Eventually(c.t, patience, "block 10", func(ctx context.Context) error {
		return post(ctx, c.producer.http, "chain/get_block_info", `{"block_num":10}`, new(any))
	})
	var made struct {
		File string `json:"snapshot_name"`
	}
	box.Must(c.t, post(c.t.Context(), c.producer.http, "producer/create_snapshot", "", &made))
	return made.File
}

func (c *plainChain) startDelayingProxy() (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	box.Must(c.t, err)
	c.t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server, err := net.Dial("tcp", c.producer.p2p)
			if err != nil {
				_ = client.Close()
				continue
			}
			go func() {
				_, _ = io.Copy(server, client)
				_ = server.Close()
			}()
			go c.copyLate(client, server)
		}
	}()
	return listener.Addr().String()
}

func (c *plainChain) copyLate(to, from net.Conn) {
	type chunk struct {
		data []byte
		read time.Time
	}
	chunks := make(chan chunk, 10_000)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, 64<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{append([]byte(nil), buffer[:n]...), time.Now()}
		}
	}()
	for next := range chunks {
		time.Sleep(time.Until(next.read.Add(time.Duration(c.delay.Load()))))
		_, _ = to.Write(next.data) // the other direction notices a closed connection
	}
	_ = to.Close()
}

// plainNode is a nodeos without a manager.
type plainNode struct {
	t              *testing.T
	dir, http, p2p string
	process        *exec.Cmd
}

func (c *plainChain) newNode(name, settings string) *plainNode {
	n := &plainNode{t: c.t, dir: kit.Mkdir(c.t, c.dir, name), http: box.FreeAddress(c.t), p2p: box.FreeAddress(c.t)}
	kit.WriteFile(c.t, filepath.Join(n.dir, "config.ini"), nodeSettings+settings+fmt.Sprintf(
		"plugin = eosio::chain_api_plugin\nhttp-server-address = %s\np2p-listen-endpoint = %s\n", n.http, n.p2p))
	c.t.Cleanup(func() { n.end(syscall.SIGKILL) })
	return n
}

func (n *plainNode) start(args ...string) {
	n.t.Helper()
	log, err := os.OpenFile(filepath.Join(n.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	box.Must(n.t, err)
	defer log.Close()
	n.process = exec.Command(nodeos(), append(args, "--config-dir", n.dir, "--data-dir", n.dir)...)
	n.process.Stderr = log
	box.Must(n.t, n.process.Start())
}

func (n *plainNode) end(signal syscall.Signal) {
	_, _ = n.process.Process.Signal(signal), n.process.Wait() // it may have ended already
}

func (n *plainNode) awaitSynced() {
	n.t.Helper()
	box.Eventually(n.t, patience, "a recent block at "+n.http, func(ctx context.Context) error {
		var info nodeapi.Info
		if err := post(ctx, n.http, "chain/get_info", "", &info); err != nil {
			return err
		}
		if age := time.Since(time.UnixMilli(info.HeadTime.UnixMilli())); age > time.Second {
			return fmt.Errorf("its head is %s old", age)
		}
		return nil
	})
}

// addRelay creates and starts a member, with the defaults of the manual. It founds a cluster if founder is nil, and
// begins at the genesis if snapshot is "". settings are lines of nodeos.ini.
func (c *plainChain) addRelay(id string, founder *relay, snapshot, settings string) *relay {
	t := c.t
	t.Helper()
	r := &relay{
		t: t, id: id, home: kit.Mkdir(t, c.dir, id), program: filepath.Join(built, "roundtable"),
		p2p: box.FreeAddress(t), public: box.FreeAddress(t), http: box.FreeAddress(t),
	}
	kit.WriteFile(t, filepath.Join(r.home, "nodeos.ini"), nodeSettings+settings+"p2p-peer-address = "+c.peer+"\n")
	flags := []string{"--id", id, "--cluster", "relays"}
	if founder != nil {
		flags = []string{"--join", regexp.MustCompile(`rtj\S+`).FindString(founder.command("members add " + id))}
	}
	r.init(flags...)
	source := fmt.Sprintf("genesis = %q", c.genesis)
	if snapshot != "" {
		source = fmt.Sprintf("snapshot = %q", snapshot)
	}
	box.EditConfig(t, &drill.Member{Home: r.home}, map[string]string{`\z`: "[bootstrap]\n" + source + "\n"})
	r.start()
	return r
}

func (r *relay) command(line string) string {
	r.t.Helper()
	return run(r.t, r.home, strings.Fields(line)...)
}

func (r *relay) awaitHealth(check string) {
	r.t.Helper()
	await(r.t, r.home, "healthcheck", "--role", check)
}

// awaitStatus waits until the status matches a pattern.
func (r *relay) awaitStatus(pattern string) {
	r.t.Helper()
	box.Eventually(r.t, patience, "a status with "+pattern, func(ctx context.Context) error {
		status, err := try(ctx, r.home, "status")
		if err == nil && !regexp.MustCompile(pattern).MatchString(status) {
			return fmt.Errorf("got\n%s", status)
		}
		return err
	})
}

func (r *relay) nodePID() (pid int) {
	r.t.Helper()
	lock := kit.ReadFile(r.t, filepath.Join(r.home, "node", "data", node.LockName))
	_, child, _ := strings.Cut(lock, `"child":{"pid":`)
	_, err := fmt.Sscanf(child, "%d", &pid)
	box.Must(r.t, err)
	return pid
}
