package standin

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"roundtable/test/kit"
)

var record = flag.Bool("record", false, "write the table of TestStarts from ROUNDTABLE_TEST_NODEOS")

// newNode returns the rig of another node with the same program and chain.
type newNode func(t *testing.T, config ...string) *rig

// onEachProgram runs a test on the stand-in as Spring and as Leap, or on a real nodeos and the stand-in as that.
func onEachProgram(t *testing.T, test func(*testing.T, newNode)) {
	t.Parallel()
	programs := map[string]rig{"stand-in": {}, "stand-in as Leap": {leap: true}}
	if path := os.Getenv("ROUNDTABLE_TEST_NODEOS"); path != "" {
		version, err := exec.Command(path, "--version").Output()
		if err != nil {
			t.Fatal(err)
		}
		leap := strings.HasPrefix(string(version), "v5.")
		programs = map[string]rig{"stand-in": {leap: leap}, "nodeos": {program: path, real: true, leap: leap}}
	}
	for name, p := range programs {
		t.Run(name, func(t *testing.T) {
			genesis := writeGenesis(t)
			test(t, func(t *testing.T, config ...string) *rig {
				r := newRig(t, "node", genesis, config...)
				r.program, r.real, r.leap = p.program, p.real, p.leap
				return r
			})
		})
	}
}

// outcome starts a node, and returns "up" or its exit code.
func (r *rig) outcome(args ...string) (outcome, log string) {
	p := r.start(args...)
	until(r.t, "the node is up or has exited", func() bool {
		select {
		case <-p.done:
			outcome = strconv.Itoa(p.wait())
		default:
			if strings.Contains(p.stderr.String(), "for API categories") {
				outcome = "up"
				p.term()
			}
		}
		return outcome != ""
	})
	return outcome, tail(p.stderr.String())
}

// leftovers are the files that nodes of one chain have left at different times.
type leftovers struct {
	nodes     map[string]*rig
	snapshots []string // one from before the earlier stop, and one from after it
}

func makeLeftovers(t *testing.T, node newNode) leftovers {
	a := node(t, keyConfig)
	l := leftovers{nodes: map[string]*rig{
		"last": a, "earlier": node(t), "dirty": node(t), "empty": node(t), "partial": node(t, "p2p-peer-address = "+a.p2p),
	}}
	produce := func(args ...string) *proc {
		p := a.start(args...)
		p.produced(3)
		p.post("/v1/producer/create_snapshot", "")
		l.snapshots = append(l.snapshots, a.path("data/snapshots", a.glob("snapshots/snapshot-*.bin")[len(l.snapshots)]))
		p.produced(strings.Count(p.stderr.String(), "Produced block") + 3)
		p.post("/v1/producer/pause", "")
		p.stderr.wait(t, 1, "explicitly paused")
		return p
	}
	produce("-e", "--genesis-json", a.genesis).term()
	a.copyData(l.nodes["earlier"], "blocks", "state")
	p := produce("-e")
	a.copyData(l.nodes["dirty"], "state")
	follower := l.nodes["partial"].start("--snapshot", l.snapshots[1])
	follower.stderr.wait(t, 1, "for API categories")
	until(t, "the follower has caught up", func() bool { return follower.info().Head == p.info().Head })
	follower.term()
	p.term()
	l.nodes["empty"].outcome("--snapshot", l.snapshots[1])
	l.nodes["empty"].write("data/blocks/reversible/fork_db.dat", "")
	return l
}

// try starts a node with a state, a block log and a fork database in each of four ways.
func (l leftovers) try(t *testing.T, node newNode, from []string) (outcomes []string) {
	parts := [][]string{{"state"}, {"blocks/blocks.log", "blocks/blocks.index"}, {"blocks/reversible"}}
	for _, args := range [][]string{
		nil, {"--replay-blockchain"}, {"--snapshot", l.snapshots[0]}, {"--snapshot", l.snapshots[1]},
	} {
		r := node(t)
		for i, paths := range parts {
			if from[i] != "none" {
				l.nodes[from[i]].copyData(r, paths...)
			}
		}
		outcome, log := r.outcome(args...)
		outcomes = append(outcomes, outcome)
		t.Cleanup(func() {
			if t.Failed() || *record {
				t.Logf("%v: %s\n%s", args, outcome, log)
			}
		})
	}
	return outcomes
}

// TestStarts holds each program to a table of which combinations of files start. A real nodeos wrote the table.
func TestStarts(t *testing.T) {
	t.Attr("ci", "real")
	onEachProgram(t, func(t *testing.T, node newNode) {
		l, path := makeLeftovers(t, node), "testdata/starts-spring.txt"
		if node(t).leap {
			path = "testdata/starts-leap.txt"
		}
		rows, recording := strings.Split(kit.ReadFile(t, path), "\n"), *record && node(t).real
		if recording {
			t.Cleanup(func() { kit.WriteFile(t, path, strings.Join(rows, "\n")) })
		}
		for i, row := range rows {
			from, want, isCase := strings.Cut(row, "| ")
			if !isCase {
				continue
			}
			t.Run(strings.Join(strings.Fields(from), ","), func(t *testing.T) {
				t.Parallel()
				got := strings.Join(l.try(t, node, strings.Fields(from)), " ")
				if rows[i] = fmt.Sprint(from, "| ", got); got != want && !recording {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		}
	})
}

// TestStartsAfterFaults covers damaged files and wrong options. Each text is one by which the product knows the cause.
func TestStartsAfterFaults(t *testing.T) {
	t.Attr("ci", "real")
	edit := func(path string, change func([]byte) []byte) func(*rig) {
		return func(r *rig) { r.write("data/"+path, string(change(r.read(path)))) }
	}
	cut := func(path string, n int) func(*rig) {
		return edit(path, func(b []byte) []byte { return b[:max(0, len(b)-n)] })
	}
	zeros := func(b []byte) []byte { clear(b[len(b)-16:]); return b }
	setting := func(line string) func(*rig) { return func(r *rig) { r.config = []string{line} } }
	onEachProgram(t, func(t *testing.T, node newNode) {
		a := node(t, keyConfig)
		p := a.start("-e", "--genesis-json", a.genesis)
		p.produced(5)
		p.term()
		for name, c := range map[string]struct {
			fault func(*rig)
			text  string
		}{
			"an empty state":    {cut("state/shared_memory.bin", 1<<30), "Failed to read DB header"},
			"an empty log":      {cut("blocks/blocks.log", 1<<30), ""},
			"a torn log":        {cut("blocks/blocks.log", 5), "block_log_"},
			"a short index":     {cut("blocks/blocks.index", 8), "block_log_"},
			"an empty index":    {cut("blocks/blocks.index", 1<<30), "block_log_"},
			"zeros":             {func(r *rig) { edit("blocks/blocks.log", zeros)(r); edit("blocks/blocks.index", zeros)(r) }, ""},
			"an unknown option": {setting("no-such-option = 1"), "Unknown option"},
			"an unknown plugin": {setting("plugin = eosio::nope_plugin"), "unable to find plugin"},
			"a wrong value":     {setting("net-threads = banana"), "option '"},
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := node(t)
				a.copyData(r, "blocks", "state")
				c.fault(r)
				if got, log := r.outcome(); got != "254" || !strings.Contains(log, c.text) {
					t.Errorf("got %s, want 254 and %q in:\n%s", got, c.text, log)
				}
			})
		}
	})
}
