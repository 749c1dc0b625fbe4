// Package drills runs a short set of drills on real processes: each scenario once, and a fault that the product withstands on the
// conventional setups. The long set is `make drill`.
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
	"roundtable/test/binaries"
)

var built string

func TestMain(m *testing.M) {
	binaries.Parallel(6)
	os.Exit(binaries.Main(m, &built, "cmd/roundtable", "cmd/simnodeos", "test/baseline/cmd/baseline"))
}

// do runs a scenario and prints its table.
func do(t *testing.T, p drill.Plan) drill.Report {
	t.Helper()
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
	if err != nil {
		t.Fatal(err)
	}
	if r.OK() && !t.Failed() {
		_ = os.RemoveAll(dir)
	} else {
		t.Logf("logs and ledgers are left in %s", dir)
	}
	return r
}

// TestShort runs every scenario once: no slot may be signed twice, and the cluster must recover. `make drill` measures the cost of faults on
// an idle machine.
func TestShort(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	for _, name := range slices.Backward(drill.Scenarios()) { // the longest are last in the list
		runs := 1
		switch name {
		case "mix":
			runs = 3
		case "upgrade": // upgrade and downgrade
			runs = 2
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if r := do(t, drill.Plan{Scenario: name, Runs: runs, Seed: 1, Longest: 5 * time.Second}); !r.OK() {
				t.Errorf("%s did not pass", name)
			}
		})
	}
}

// TestTheUsualWayDoubleSigns shows that the drill can detect double signing: a frozen manager whose node keeps running is replaced, and two
// nodes sign if `if raft.State() == Leader` is the only protection.
func TestTheUsualWayDoubleSigns(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	t.Parallel()
	r := do(t, drill.Plan{Scenario: "freeze-manager", Runs: 1, Seed: 1, Length: 5 * time.Second, Baselines: true})
	if !r.OK() {
		t.Error("ours did not pass")
	}
	for _, b := range r.Baselines {
		if b.Name == drill.LeaderSigns && b.Doubled == 0 {
			t.Error("leader signs did not double-sign: the drill is too weak")
		}
	}
}
