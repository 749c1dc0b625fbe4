package relays

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

const (
	comparisonRuns = 3
	heavyClients   = 300
	heavyTime      = 20 * time.Second
	// rejoinTime lets HAProxy take a server back before the next step.
	rejoinTime = 4 * time.Second
	// plainCheck is HAProxy's health check for nodeos, which refuses a request without a Host header.
	plainCheck = "/v1/chain/get_info\n    http-check send hdr Host localhost"
)

// setup is two nodes behind HAProxy, with what their operator does.
type setup struct {
	balancer, first string // addresses: of HAProxy, and of the first server
	kill            func() // the second node, and has it repaired
	restartAll      func()
	restartFirst    func()
	reload          func()
}

// result is what the clients of one setup saw in one run of a row.
type result struct{ asked, failed, wrong, heavy int }

// pair has one thing for each setup.
type pair[T any] struct{ plain, members T }

// TestComparisonWithPlainNodes runs the same clients against two plain nodeos and two members, and prints the table of
// docs/measurements.md. Let nothing else run meanwhile.
func TestComparisonWithPlainNodes(t *testing.T) {
	if realNodeos == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS")
	}
	table := "| row | requests | failed, plain | failed, members | wrong answers |\n|---|--:|--:|--:|--:|\n"
	row := func(t *testing.T, name string, play func() pair[result]) {
		t.Helper()
		var runs []pair[result]
		for range comparisonRuns {
			runs = append(runs, play())
		}
		table += judgeRow(t, name, runs)
	}
	t.Run("equal nodes", func(t *testing.T) {
		c := startChain(t)
		s := pair[setup]{plainSetup(c, ""), memberSetup(c, "")}
		c.setLargeABI()
		row(t, "heavy queries", func() pair[result] { return pair[result]{heavyQueries(t, s.plain), heavyQueries(t, s.members)} })
		row(t, "the chain halts for 40 s", func() pair[result] {
			return observe(t, s, func() { c.halt(); time.Sleep(40 * time.Second); c.resume() })
		})
		row(t, "blocks are 8 s late", func() pair[result] {
			return observe(t, s, func() { c.delay.Store(int64(8 * time.Second)); time.Sleep(20 * time.Second); c.delay.Store(0) })
		})
		row(t, "a node is killed", func() pair[result] { return observe(t, s, s.plain.kill, s.members.kill) })
		row(t, "a rolling restart", func() pair[result] { return observe(t, s, s.plain.restartAll, s.members.restartAll) })
		row(t, "a reload", func() pair[result] { return observe(t, s, s.plain.reload, s.members.reload) })
	})
	t.Run("an archive", func(t *testing.T) {
		c := startChain(t)
		snapshot := c.snapshot()
		s := pair[setup]{plainSetup(c, snapshot), memberSetup(c, snapshot)}
		row(t, "an archive restarts beside a short log", func() pair[result] {
			stop := keepAsking(t.Context(), s.members.first, 50*time.Millisecond, getOldBlock)
			r := observe(t, s, s.plain.restartFirst, s.members.restartFirst)
			r.members.wrong += tally(stop()).wrong // a client of the archive's own port
			return r
		})
	})
	t.Log("\n" + table)
}

// observe has the usual clients ask both setups, while some actions run side by side.
func observe(t *testing.T, s pair[setup], actions ...func()) pair[result] {
	plain, members := startClients(t, s.plain), startClients(t, s.members)
	var running sync.WaitGroup
	for _, action := range actions {
		running.Go(action)
	}
	running.Wait()
	time.Sleep(rejoinTime)
	return pair[result]{tally(plain()), tally(members())}
}

func startClients(t *testing.T, s setup) (stop func() []answer) {
	return keepAsking(t.Context(), s.balancer, 200*time.Millisecond, getInfo, getOldBlock,
		request{"chain/get_code_hash", getAccount.body})
}

// heavyQueries has many clients ask one setup for a large ABI, beside the usual ones.
func heavyQueries(t *testing.T, s setup) result {
	ctx, cancel := context.WithTimeout(t.Context(), heavyTime)
	defer cancel()
	stop := startClients(t, s)
	var answered, failed atomic.Int64
	var clients sync.WaitGroup
	for range heavyClients {
		clients.Go(func() {
			for ctx.Err() == nil {
				if a := (request{"chain/get_abi", getAccount.body}).send(s.balancer); a.status != http.StatusOK {
					failed.Add(1)
				} else if ctx.Err() == nil {
					answered.Add(1)
				}
			}
		})
	}
	<-ctx.Done()
	r := tally(stop())
	clients.Wait()
	r.heavy, r.failed = int(answered.Load()), r.failed+int(failed.Load())
	time.Sleep(rejoinTime)
	return r
}

// tally counts as wrong any answer that the addressed node would not give.
func tally(answers []answer) result {
	r := result{asked: len(answers)}
	for _, a := range answers {
		want := http.StatusOK
		if a.request == getOldBlock && a.server == "short" {
			want = http.StatusBadRequest
		}
		if a.failed() {
			r.failed++
		} else if a.status != want {
			r.wrong++
		}
	}
	return r
}

// judgeRow checks the runs of a row, and returns its lines of the table.
func judgeRow(t *testing.T, name string, runs []pair[result]) string {
	t.Helper()
	var failed, heavy pair[[]int]
	var asked, wrong int
	for _, r := range runs {
		failed = pair[[]int]{append(failed.plain, r.plain.failed), append(failed.members, r.members.failed)}
		heavy = pair[[]int]{append(heavy.plain, r.plain.heavy), append(heavy.members, r.members.heavy)}
		asked, wrong = asked+r.members.asked, wrong+r.members.wrong
	}
	if spread := slices.Max(failed.plain) - slices.Min(failed.plain); median(failed.members) > median(failed.plain)+spread {
		t.Errorf("%s: the members failed %v requests, want no more than the plain nodes' %v", name, failed.members, failed.plain)
	}
	if median(failed.plain) > asked/len(runs)/2 && median(heavy.plain) == 0 {
		t.Fatalf("%s: the plain nodes failed %v requests, so their setup is broken", name, failed.plain)
	}
	if wrong > 0 {
		t.Errorf("%s: got %d wrong answers, want 0", name, wrong)
	}
	lines := fmt.Sprintf("| %s | %d | %s | %s | %d |\n",
		name, asked/len(runs), list(failed.plain), list(failed.members), wrong)
	t.Log(lines)
	if median(heavy.plain) > 0 {
		ratio := float64(median(heavy.members)) / float64(median(heavy.plain))
		t.Logf("heavy requests answered: plain %s, members %s; ratio of the medians %.2f",
			list(heavy.plain), list(heavy.members), ratio)
		if ratio < 0.95 {
			t.Errorf("%s: the members answered %.2f times as many heavy requests, want at least 0.95", name, ratio)
		}
	}
	return lines
}

func median(values []int) int { return slices.Sorted(slices.Values(values))[len(values)/2] }

func list(values []int) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(values), "[]"), " ", ", ")
}

// serverNames returns HAProxy's names for two nodes, of which the second may begin at a snapshot.
func serverNames(snapshot string) (first, second string) {
	if snapshot == "" {
		return "one", "two"
	}
	return "archive", "short"
}

func plainSetup(c *plainChain, snapshot string) setup {
	name1, name2 := serverNames(snapshot)
	peer := "p2p-peer-address = " + c.peer + "\n"
	first := c.newNode("plain-"+name1, peer)
	second := c.newNode("plain-"+name2, peer+"p2p-peer-address = "+first.p2p+"\n")
	first.start("--genesis-json", c.genesis)
	if snapshot == "" {
		second.start("--genesis-json", c.genesis)
	} else {
		second.start("--snapshot", snapshot)
	}
	first.awaitSynced()
	second.awaitSynced()
	restart := func(n *plainNode, signal syscall.Signal, args ...string) {
		n.end(signal)
		n.start(args...)
		n.awaitSynced()
		time.Sleep(rejoinTime)
	}
	return setup{
		balancer: startBalancer(c.t, plainCheck, server{name1, first.http}, server{name2, second.http}),
		first:    first.http,
		kill:     func() { restart(second, syscall.SIGKILL, "--replay-blockchain") },
		restartAll: func() {
			restart(first, syscall.SIGTERM)
			restart(second, syscall.SIGTERM)
		},
		restartFirst: func() { restart(first, syscall.SIGTERM) },
		reload: func() {
			box.Must(c.t, first.process.Process.Signal(syscall.SIGHUP))
			box.Must(c.t, second.process.Process.Signal(syscall.SIGHUP))
		},
	}
}

func memberSetup(c *plainChain, snapshot string) setup {
	name1, name2 := serverNames(snapshot)
	first := c.addRelay(name1, nil, "", "")
	first.awaitHealth("synced")
	second := c.addRelay(name2, first, snapshot, "")
	first.awaitStatus("serving +" + name1 + ", " + name2)
	return setup{
		balancer: startBalancer(c.t, "/v1/health", server{name1, first.public}, server{name2, second.public}),
		first:    first.public,
		kill: func() {
			box.Must(c.t, syscall.Kill(second.nodePID(), syscall.SIGKILL))
			time.Sleep(time.Second) // until its manager has noticed
			second.awaitHealth("synced")
			time.Sleep(rejoinTime)
		},
		restartAll:   func() { first.command("restart --rolling --wait --queue 1m") },
		restartFirst: func() { first.command("restart " + name1 + " --yes --wait --queue 1m") },
		reload: func() {
			first.command("reload")
			second.command("reload")
		},
	}
}

// signLargeABI returns a transaction that gives the account eosio an ABI about as large as the system contract's.
func (c *plainChain) signLargeABI() nodeapi.Transaction {
	const structs, fields = 150, 8
	var abi, data nodeapi.Packer
	abi.String("eosio::abi/1.1")
	abi.Len(0) // types
	abi.Len(structs)
	for i := range structs {
		abi.String(fmt.Sprint("record", i))
		abi.String("") // base
		abi.Len(fields)
		for j := range fields {
			abi.String(fmt.Sprint("field", j))
			abi.String("uint64")
		}
	}
	abi.Raw(make([]byte, 5)) // no actions, tables, clauses, messages or extensions
	packed, err := abi.Bytes()
	box.Must(c.t, err)
	data.Name("eosio")
	data.Blob(packed)
	packed, err = data.Bytes()
	box.Must(c.t, err)
	var info nodeapi.Info
	box.Must(c.t, post(c.t.Context(), c.producer.http, "chain/get_info", "", &info))
	signed, err := nodeapi.Sign(info, 100*time.Second, c.key,
		nodeapi.Action{Account: "eosio", Name: "setabi", Auth: []nodeapi.Permission{{Actor: "eosio", Name: "active"}}, Data: packed})
	box.Must(c.t, err)
	return signed
}

func (c *plainChain) setLargeABI() {
	client, err := nodeapi.New(nodeapi.Config{Addr: c.producer.http})
	box.Must(c.t, err)
	defer client.Close()
	box.Must(c.t, client.Call(c.t.Context(), "/v1/chain/send_transaction", c.signLargeABI(), new(any)))
	time.Sleep(2 * time.Second) // until the other nodes have its block
}
