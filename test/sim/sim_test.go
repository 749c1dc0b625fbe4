// Package sim runs whole clusters in virtual time: three members with their real raft groups, gossip and controllers, with model gates
// and nodes, on a network in memory. A schedule defines latencies, clocks and a list of faults; a seed generates one. Each run ends with the
// same checks: no slot was signed twice, there is one lease holder and it produces, every operation has ended, all states are byte-equal, the
// lease's history is linearizable, and each fault stayed within its limit of missed slots.
//
//	ROUNDTABLE_SEEDS=5000       seeds 1 to 5000 (or 2001-5000)
//	ROUNDTABLE_SEED=7           only that one, with the members' logs
//	ROUNDTABLE_SHRINK=1         shrink a failing seed, and print the smallest schedule that fails in the same way
//	ROUNDTABLE_SCHEDULE=a.json  run such a schedule
//
// Read schedule_test.go (the generator) and faults_test.go (the faults) first, then world_test.go and life_test.go (the members),
// node_test.go and gate_test.go (the models of nodeos and of the gate; the real ones have their own tests with real processes), seams_test.go
// (frozen processes, stalled disks), history_test.go and linear_test.go (the lease's history).
// payments_test.go has the jobs that the schedules of seeds run, and the ledger that shows a second payment.
//
//go:debug randseednop=0
package sim_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	if flag.Parse(); testing.Short() {
		seedsByDefault, repeatsByDefault = min(seedsByDefault, 40), min(repeatsByDefault, 2)
	}
	debug.SetGCPercent(400) // between the runs, which disable it
	dir, err := os.MkdirTemp("", "roundtable-sim")
	if err = errors.Join(err, openClocks(dir)); err != nil {
		panic(err)
	}
	cleanup := goleak.Cleanup(func(code int) { _ = os.RemoveAll(dir); os.Exit(code) })
	// Goroutines of a bubble end with it; memberlist's probes may take a moment longer; for wait see bubble.
	goleak.VerifyTestMain(m, cleanup, goleak.IgnoreAnyFunction("roundtable/cluster.wait.func1"), goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}

// eventsPerSeed is the number of events drawn from episodes.
var eventsPerSeed = 5

// seedsByDefault is the number for .ci/run; `make test` has 40.
var seedsByDefault = uint64(200)

// repeatsByDefault is the number of seeds that TestRepeats runs twice.
var repeatsByDefault = uint64(10)

// raced reports whether the race detector is active: only tests that are useful with it run then.
var raced = false

// costs are the slots missed by each kind of event, over all seeds.
type costs struct {
	missed  map[string][]int
	virtual time.Duration
	cpu     time.Duration
	ops     int
	unknown int
}

func (c *costs) add(r result) {
	for _, e := range r.events {
		if e.until > 0 {
			c.missed[e.group()] = append(c.missed[e.group()], len(e.missed))
		}
	}
	c.virtual += r.virtual
	c.cpu += r.cpu
	c.ops += r.ops
	c.unknown += r.unknown
}

func (c *costs) log(t *testing.T) {
	names := make([]string, 0, len(c.missed))
	for name := range c.missed {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		list := c.missed[name]
		slices.Sort(list)
		t.Logf("%-34s %5d times, slots missed: p50 %d, p99 %d, max %d", name, len(list), list[len(list)/2], list[len(list)*99/100], list[len(list)-1])
	}
	t.Logf("lease history: %d operations, %d of them with an unknown outcome", c.ops, c.unknown)
	t.Logf("speed: %.0f s of cluster time in %.1f s of CPU: %.0f times as fast", c.virtual.Seconds(), c.cpu.Seconds(), c.virtual.Seconds()/c.cpu.Seconds())
}

// seedRange returns the seeds that the environment selects, or else the first count.
func seedRange(t *testing.T, count uint64) (first, last uint64) {
	if text := os.Getenv("ROUNDTABLE_SEED"); text != "" {
		return number(t, text), number(t, text)
	}
	if text := os.Getenv("ROUNDTABLE_SEEDS"); text != "" {
		from, to, ok := strings.Cut(text, "-")
		if !ok {
			from, to = "1", from
		}
		return number(t, from), number(t, to)
	}
	return 1, count
}

// TestSeeds runs the seeds sequentially, because the libraries' random numbers are shared by the process.
func TestSeeds(t *testing.T) {
	t.Attr("ci", "core also-race seeds")
	first, last := seedRange(t, seedsByDefault)
	verbose := os.Getenv("ROUNDTABLE_SEED") != ""
	c := &costs{missed: map[string][]int{}}
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			c.add(try(t, draw(seed, eventsPerSeed), options{verbose: verbose}))
		})
	}
	c.log(t)
}

// TestSchedules runs the stored schedules, which have failed before, or one in a file.
func TestSchedules(t *testing.T) {
	t.Attr("ci", "core also-race")
	paths, err := filepath.Glob("testdata/*.json")
	if err != nil {
		t.Fatal(err)
	}
	own := os.Getenv("ROUNDTABLE_SCHEDULE")
	if own != "" {
		paths = []string{own}
	}
	for _, path := range paths {
		s, err := readSchedule(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(filepath.Base(path), func(t *testing.T) { try(t, s, options{verbose: own != ""}) })
	}
}

func number(t *testing.T, text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("seeds: %v", err)
	}
	return n
}

// try runs a schedule and fails with its verdict and, if requested, with the smallest schedule that fails in the same way.
func try(t *testing.T, s schedule, o options) result {
	r := run(t, s, o)
	switch {
	case r.verdict != nil:
		least := ""
		if os.Getenv("ROUNDTABLE_SHRINK") != "" {
			small, tries := shrink(s, r.class, 400, func(s schedule) string { return run(t, s, options{}).class })
			least = fmt.Sprintf("\nthe least schedule that fails so, after %d runs (repeat with ROUNDTABLE_SCHEDULE=file):\n%v", tries, small)
		}
		t.Errorf("seed %d (repeat with ROUNDTABLE_SEED=%d, or with this in a file and ROUNDTABLE_SCHEDULE=file):\n%v\n%s\n%v%s\nlog of the members:\n%s", s.Seed, s.Seed, s, r.what(), r.verdict, least, r.log)
	case o.verbose:
		t.Logf("log of the members:\n%s\n%s", r.log, r.what())
	}
	return r
}

// cpuTime is the CPU time this process has used.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
