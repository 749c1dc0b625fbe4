package relays

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestARealNodeKeepsItsHistory takes a relay with state history and traces through every kind of repair. Its history
// begins after block 1, so no replay can stand in for a snapshot.
func TestARealNodeKeepsItsHistory(t *testing.T) {
	if realNodeos == "" || testing.Short() {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS")
	}
	t.Parallel()
	n := newHistoryNode(t)
	const wait = " --wait --queue 1m"

	t.Log("a kill, with only a data backup")
	n.command("backup create --kind data --yes" + wait)
	snapshot := n.snapshot()
	n.kill()
	n.awaitStatus("waits for a chain snapshot", fmt.Sprintf("a block from %d to", n.first-1))
	n.expectNothingAside()
	kit.WriteFile(t, n.data("snapshots", "interrupted.bin"), kit.ReadFile(t, snapshot)[:20_000])
	box.Eventually(t, patience, "the log to name an incomplete snapshot", func(context.Context) error {
		if !strings.Contains(kit.ReadFile(t, filepath.Join(n.home, "manager.log")), "interrupted.bin is incomplete") {
			return errors.New("it does not")
		}
		return nil
	})
	given := n.data("snapshots", "today.bin")
	kit.WriteFile(t, given, kit.ReadFile(t, snapshot))
	n.expectServed()

	t.Log("a snapshot in [bootstrap]")
	snapshot = kit.WriteFile(t, filepath.Join(n.home, "snapshot-today.bin"), kit.ReadFile(t, n.snapshot()))
	n.stop()
	box.Must(t, errors.Join(os.RemoveAll(n.data("state")), os.Remove(given)))
	n.editConfig(`genesis = .*`, fmt.Sprintf("snapshot = %q", snapshot))
	n.start()
	n.expectServed()

	t.Log("a block log that nodeos rejects")
	n.stop()
	log := kit.ReadFile(t, n.data("blocks", "blocks.log"))
	kit.WriteFile(t, n.data("blocks", "blocks.log"), "junk"+log[4:])
	n.start()
	n.awaitStatus("waits for a chain snapshot", "spring-util")
	n.expectNothingAside()
	kit.WriteFile(t, n.data("blocks", "blocks.log"), log)
	n.expectServed()

	t.Log("an operator's restore")
	n.command("backup create --kind snapshot --yes" + wait)
	if said := n.command("backup restore latest --member h1 --yes" + wait); !strings.Contains(said, "only the state") {
		t.Errorf("got %q, want it to say that only the state is replaced", said)
	}
	n.expectServed()

	t.Log("a torn state history")
	torn := n.data("state-history", "trace_history.log")
	size := len(kit.ReadFile(t, torn))
	n.expectServed()
	n.stop()
	box.Must(t, os.Truncate(torn, int64(size+12)))
	n.start()
	n.expectServed()
	if said := kit.ReadFile(t, filepath.Join(n.home, "manager.log")); !strings.Contains(said, "cause=torn_history") {
		t.Error("got no exit with the cause torn_history, want one")
	}
}

// historyNode is the only member of a cluster of relays, beside a plain nodeos that produces.
type historyNode struct {
	t                    *testing.T
	home                 string
	http, ship, producer string // addresses
	keeper               *exec.Cmd
	first                uint32 // the first block of the transaction traces in the state history
}

func newHistoryNode(t *testing.T) *historyNode {
	dir := t.TempDir()
	n := &historyNode{
		t: t, home: kit.Mkdir(t, dir, "h1"),
		http: box.FreeAddress(t), ship: box.FreeAddress(t), producer: box.FreeAddress(t),
	}
	const base = "chain-state-db-size-mb = 256\nresource-monitor-not-shutdown-on-threshold-exceeded = true\n" +
		"abi-serializer-max-time-ms = 5000\nhttp-max-response-time-ms = 5000\nconnection-cleanup-period = 2\n"
	p2p, genesis := box.FreeAddress(t), filepath.Join(dir, "genesis.json")
	kit.WriteFile(t, filepath.Join(kit.Mkdir(t, dir, "producer"), "config.ini"), base+
		"plugin = eosio::chain_api_plugin\nplugin = eosio::producer_api_plugin\nproducer-name = eosio\n"+
		"enable-stale-production = true\nhttp-server-address = "+n.producer+"\np2p-listen-endpoint = "+p2p+"\n")
	kit.WriteFile(t, genesis, `{"initial_timestamp": "2020-01-01T00:00:00.000",
		"initial_key": "EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV", "initial_configuration": {
		"max_block_net_usage": 1048576, "target_block_net_usage_pct": 1000, "max_transaction_net_usage": 524288,
		"base_per_transaction_net_usage": 12, "net_usage_leeway": 500, "context_free_discount_net_usage_num": 20,
		"context_free_discount_net_usage_den": 100, "max_block_cpu_usage": 200000, "target_block_cpu_usage_pct": 1000,
		"max_transaction_cpu_usage": 150000, "min_transaction_cpu_usage": 100, "max_transaction_lifetime": 3600,
		"deferred_trx_expiration_window": 600, "max_transaction_delay": 3888000, "max_inline_action_size": 4096,
		"max_inline_action_depth": 4, "max_authority_depth": 6}}`)
	producer := exec.Command(realNodeos, "--genesis-json", genesis,
		"--config-dir", filepath.Join(dir, "producer"), "--data-dir", filepath.Join(dir, "producer"))
	box.Must(t, producer.Start())
	t.Cleanup(func() { _, _ = producer.Process.Kill(), producer.Wait() })

	template := kit.WriteFile(t, filepath.Join(n.home, "nodeos.ini"), base+"p2p-peer-address = "+p2p+"\n")
	flags := []string{
		"init", "--no-producer", "--id", "h1", "--cluster", "history", "--advertise", "127.0.0.1",
		"--nodeos", realNodeos, "--http", n.http, "--node-arg=--disable-replay-opts",
	}
	for _, flag := range []string{"--api", "--raft", "--gossip", "--p2p"} {
		flags = append(flags, flag, box.FreeAddress(t))
	}
	run(t, n.home, flags...)
	n.editConfig(`(?m)^\[node\]`, "[node]\nsnapshot_every = \"0s\"")
	n.editConfig(`\z`, fmt.Sprintf("[backup.repositories.main]\nurl = \"file://%s\"\n[bootstrap]\ngenesis = %q\n",
		kit.Mkdir(t, dir, "backups"), genesis))
	n.start()
	t.Cleanup(func() {
		if n.keeper.ProcessState == nil {
			n.stop()
		}
		if t.Failed() {
			t.Log(kit.ReadFile(t, filepath.Join(n.home, "manager.log")))
		}
	})
	n.follows()
	n.stop()
	kit.WriteFile(t, template, kit.ReadFile(t, template)+"plugin = eosio::state_history_plugin\ntrace-history = true\n"+
		"chain-state-history = true\nstate-history-endpoint = "+n.ship+"\n"+
		"plugin = eosio::trace_api_plugin\ntrace-no-abis = true\n")
	n.start()
	n.follows()
	box.Eventually(t, patience, "the beginning of the state history", func(ctx context.Context) (err error) {
		n.first, err = firstInStateHistory(ctx, n.ship)
		return err
	})
	return n
}

func (n *historyNode) data(elements ...string) string {
	return filepath.Join(append([]string{n.home, "node", "data"}, elements...)...)
}

func (n *historyNode) command(line string) string {
	n.t.Helper()
	return run(n.t, n.home, strings.Fields(line)...)
}

func (n *historyNode) editConfig(pattern, with string) {
	path := filepath.Join(n.home, "config.toml")
	kit.WriteFile(n.t, path, regexp.MustCompile(pattern).ReplaceAllLiteralString(kit.ReadFile(n.t, path), with))
}

func (n *historyNode) start() {
	n.t.Helper()
	log, err := os.OpenFile(filepath.Join(n.home, "manager.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	box.Must(n.t, err)
	defer log.Close()
	n.keeper = exec.Command(filepath.Join(built, "roundtable"), "run", "--home", n.home)
	n.keeper.Stderr = log
	box.Must(n.t, n.keeper.Start())
}

func (n *historyNode) stop() {
	n.t.Helper()
	box.Must(n.t, errors.Join(n.keeper.Process.Signal(syscall.SIGTERM), n.keeper.Wait()))
}

// kill ends the node with SIGKILL.
func (n *historyNode) kill() {
	n.t.Helper()
	found := regexp.MustCompile(`"child":\{"pid":(\d+)`).FindStringSubmatch(kit.ReadFile(n.t, n.data("roundtable.lock")))
	if found == nil {
		n.t.Fatal("got no process in the node's lock file, want its pid")
	}
	pid, _ := strconv.Atoi(found[1])
	box.Must(n.t, syscall.Kill(pid, syscall.SIGKILL))
}

// snapshot has the producer make a chain snapshot, and returns its path once the relay's logs are past it.
func (n *historyNode) snapshot() string {
	n.t.Helper()
	var made struct {
		Path string `json:"snapshot_name"`
	}
	box.Must(n.t, post(n.t.Context(), n.producer, "producer/create_snapshot", "", &made))
	n.follows()
	return made.Path
}

// follows waits until the relay has made some new blocks irreversible, and returns the last of them.
func (n *historyNode) follows() (last uint32) {
	n.t.Helper()
	var goal uint32
	box.Eventually(n.t, patience, "the relay to follow the chain", func(ctx context.Context) error {
		if goal == 0 {
			info, err := box.NodeInfo(ctx, n.producer)
			if err != nil {
				return err
			}
			goal = info.HeadNum + 6
		}
		info, err := box.NodeInfo(ctx, n.http)
		if last = info.LIBNum; err == nil && last < goal {
			err = fmt.Errorf("it is at block %d of %d", last, goal)
		}
		return err
	})
	return last
}

func (n *historyNode) awaitStatus(wants ...string) {
	n.t.Helper()
	box.Eventually(n.t, patience, "the alert", func(ctx context.Context) error {
		status, _ := try(ctx, n.home, "status") // the manager may be starting
		for _, want := range wants {
			if !strings.Contains(strings.Join(strings.Fields(status), " "), want) {
				return fmt.Errorf("got this status, want %q in it:\n%s", want, status)
			}
		}
		n.t.Log(status)
		return nil
	})
}

// expectServed checks that the relay comes back, and serves every block of its history in each of the three ways.
func (n *historyNode) expectServed() {
	n.t.Helper()
	ctx, last := n.t.Context(), n.follows()
	err := errors.Join(post(ctx, n.http, "chain/get_block", `{"block_num_or_id": 2}`, new(any)),
		readStateHistory(ctx, n.ship, n.first, last))
	for num := n.first; num <= last && err == nil; num++ {
		err = post(ctx, n.http, "trace_api/get_block", fmt.Sprintf(`{"block_num": %d}`, num), new(any))
	}
	if err != nil {
		n.t.Fatalf("got %v, want the blocks %d to %d", err, n.first, last)
	}
	n.expectNothingAside()
	await(n.t, n.home, "healthcheck", "--role", "ready")
}

func (n *historyNode) expectNothingAside() {
	n.t.Helper()
	if got, _ := filepath.Glob(n.data("aside", "*", "*", "*.log")); len(got) > 0 {
		n.t.Fatalf("got %q set aside, want no log", got)
	}
}
