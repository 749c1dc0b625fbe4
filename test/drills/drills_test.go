// Package drills runs each drill once on real processes and holds it to its promise. A drill that could not be judged
// because the machine was overloaded fails. The long set is `make drill`.
package drills

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(6)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos", "test/baseline/cmd/baseline"))
}

// faultLength outlasts every limit, so a fault that the cluster merely waits out fails its drill.
const faultLength = 4 * time.Second

// run runs a drill and fails the test unless it passes. It logs the report, which has a line for each excuse.
func run(t *testing.T, p drill.Plan) drill.Report {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	dir, err := os.MkdirTemp("", "rt-drill-")
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	p.Sandbox.Dir, p.Sandbox.Roundtable = dir, filepath.Join(built, "roundtable")
	p.Sandbox.Nodeos = cmp.Or(p.Sandbox.Nodeos, filepath.Join(built, "simnodeos"))
	p.Progress = &log
	r, err := drill.Run(context.Background(), p)
	r.Write(&log)
	t.Logf("seed %d\n%s", p.Seed, log.String())
	switch {
	case err != nil:
		t.Fatalf("%v\nlogs and ledgers are left in %s", err, dir)
	case !r.Passed():
		t.Errorf("%s did not pass; logs and ledgers are left in %s", p.Scenario, dir)
	default:
		_ = os.RemoveAll(dir)
	}
	return r
}

// ownTest lists the scenarios that have a test of their own below.
var ownTest = []string{"load", "disk-stall-leader", "freeze-manager"}

// TestShort runs the other scenarios.
func TestShort(t *testing.T) {
	t.Attr("ci", "safety long")
	t.Attr("clusters", "4")
	t.Parallel()
	for _, name := range slices.Backward(drill.Scenarios()) { // the longest are last in the list
		if slices.Contains(ownTest, name) {
			continue
		}
		p := drill.Plan{Scenario: name, Runs: 1, Seed: 1, Length: faultLength}
		switch name {
		case "mix":
			p.Runs, p.Length, p.Longest = 3, 0, 5*time.Second
		case "upgrade": // upgrade and downgrade
			p.Runs = 2
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, p)
		})
	}
}

// TestLoad keeps every core busy, so it must run alone.
func TestLoad(t *testing.T) {
	t.Attr("ci", "load")
	run(t, drill.Plan{Scenario: "load", Runs: 1, Seed: 1, Length: 5 * time.Second})
}

// TestLeaderDiskHangs misses no slot only if the holder has the leader replaced [L15] while its gate waits [L4]. So it
// checks that the manager connects both rules.
func TestLeaderDiskHangs(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	run(t, drill.Plan{Scenario: "disk-stall-leader", Runs: 1, Seed: 1, Length: faultLength})
}

// TestTheUsualWayDoubleSigns shows that the drill can detect double signing: a frozen manager whose node keeps running
// is replaced, and two nodes sign if `if raft.State() == Leader` is the only protection.
func TestTheUsualWayDoubleSigns(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	r := run(t, drill.Plan{Scenario: "freeze-manager", Runs: 1, Seed: 1, Length: 5 * time.Second, Baselines: true})
	doubleSigned := func(b drill.Baseline) bool { return b.Name == drill.LeaderSigns && b.Doubled > 0 }
	if !slices.ContainsFunc(r.Baselines, doubleSigned) {
		t.Error("the baseline in which the leader signs did not double-sign: the drill is too weak")
	}
}
