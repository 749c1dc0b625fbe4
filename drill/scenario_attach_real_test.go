package drill

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/clock"
	"roundtable/internal/proc"
	"roundtable/node"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
)

// movingVoter is a plain nodeos whose vote the chain needs.
type movingVoter struct {
	*drill
	t *testing.T
}

// The plain node is the control: it has its vote, its lines about blocks and its CPU before, and must keep them.
func TestOnARealNodeosAVoterMovesInAndOut(t *testing.T) {
	t.Attr("ci", "real")
	v := newMovingVoter(t)
	o, ctx := v.outside, t.Context()
	allCPUs := running.Proc(proc.Default).Tuning(o.pid("nodeos")).CPUs
	cpu, _ := strconv.Atoi(allCPUs[strings.LastIndexAny(allCPUs, ",-")+1:])
	var only unix.CPUSet
	only.Set(cpu)
	v.must(unix.SchedSetaffinity(o.pid("nodeos"), &only))

	v.keepsVoting("attach", "--pid", strconv.Itoa(o.pid("nodeos")), "--cluster", "moving",
		"--start-command", filepath.Join(o.dir, startNode), "--stop-command", filepath.Join(o.dir, stopNode),
		"--manager-start", filepath.Join(o.dir, startManager), "--manager-stop", filepath.Join(o.dir, stopManager),
		"--advertise", "127.0.0.1", "--api", o.apiBind(), "--raft", o.raftBind(), "--gossip", o.gossipBind())
	log := kit.ReadFile(t, filepath.Join(o.dir, "manager.log"))
	if got := strings.Count(log, "node started"); got != 1 {
		t.Errorf("got %d starts of the node, want 1", got)
	}
	for _, line := range []string{"Produced block", "Received block"} {
		if !strings.Contains(log, line) {
			t.Errorf("got no %q in the manager's log", line)
		}
	}
	nodes, err := running.Proc(proc.Default).Using(filepath.Join(o.dir, "data"))
	if err != nil || len(nodes) != 1 {
		t.Fatalf("got %d nodes, %v, want one", len(nodes), err)
	}
	if got := running.Proc(proc.Default).Tuning(nodes[0].PID); got.CPUs != strconv.Itoa(cpu) || got.OtherCPUs != allCPUs {
		t.Errorf("got the main thread on %s and the others on %s, want %d and %s", got.CPUs, got.OtherCPUs, cpu, allCPUs)
	}

	v.keepsVoting("detach")
	if n, err := v.acceptedOutsideBlocks(ctx); n == 0 || err != nil {
		t.Errorf("got %d blocks of the plain node in the last round, %v, want its window", n, err)
	}
}

func newMovingVoter(t *testing.T) movingVoter {
	nodeos := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	if nodeos == "" || testing.Short() {
		t.Skip("ROUNDTABLE_TEST_NODEOS is not set")
	}
	if node.IsLeap5(t.Context(), node.Program{Path: nodeos}) {
		t.Skip("Leap has no finalizers")
	}
	opts := Options{Nodeos: nodeos, Roundtable: filepath.Join(kit.BuildPrograms(t, "cmd/roundtable"), "roundtable")}
	withOutside(&opts)
	s, err := NewSandbox(opts)
	v := movingVoter{&drill{Sandbox: s}, t}
	v.must(err)
	t.Cleanup(func() {
		if err := s.Close(context.WithoutCancel(t.Context())); err != nil || t.Failed() {
			t.Errorf("the logs are in %s; closing it gave %v", s.Dir, err)
		} else {
			_ = os.RemoveAll(s.Dir)
		}
	})
	v.must(s.openOutside())
	policy, err := packPolicy([]policyEntry{{s.Producer, s.outside.finalizer}, s.others.finalizers[0]})
	v.must(err)
	v.must(s.push(t.Context(), s.others.Member,
		nodeapi.Action{Account: systemAccount, Name: "setfinalizer", Auth: systemAuth, Data: policy}))
	ctx, cancel := context.WithTimeout(t.Context(), bootstrapTimeout)
	defer cancel()
	v.must(Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
		active, err := s.activePolicy(ctx)
		if err == nil && (len(active.Finalizers) != 2 || active.Threshold != 2) {
			err = fmt.Errorf("got %d of %d finalizers as the quorum, want 2 of 2", active.Threshold, len(active.Finalizers))
		}
		return err
	}))
	return v
}

func (v movingVoter) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

// keepsVoting runs a command, and watches the chain's last final block meanwhile and for two more rounds. Finality may
// pause once, for less than the round that the check of an unknown key would take.
func (v movingVoter) keepsVoting(command string, args ...string) {
	ctx, stop := context.WithCancel(v.t.Context())
	defer stop()
	var commandErr error
	go func() {
		defer stop()
		args := append([]string{command, "--home", v.outside.Home, "--yes"}, args...)
		if commandErr = v.runLogged(ctx, command, "", args...); commandErr == nil {
			commandErr = clock.Sleep(ctx, 2*v.roundTime())
		}
	}()
	var final uint32
	var longest time.Duration
	for advanced := time.Now(); ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		var info nodeapi.Info
		if v.get(ctx, v.others.NodeHTTP()+"/v1/chain/get_info", &info) == nil && info.LIBNum > final {
			final, advanced = info.LIBNum, time.Now()
		}
		longest = max(longest, time.Since(advanced))
	}
	v.t.Logf("%s: finality paused for %.1f s\n%s", command, longest.Seconds(),
		kit.ReadFile(v.t, filepath.Join(v.Dir, command+".log")))
	v.must(commandErr)
	if longest >= v.roundTime() {
		v.t.Errorf("%s: got no final block for %s, want less than a round, %s", command, longest, v.roundTime())
	}
}
