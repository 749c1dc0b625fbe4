package sim_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// The tests of this file count missed slots over many runs, each with a fresh cluster and one fault at a random moment.
// ROUNDTABLE_RUNS sets the runs per row; -v prints the figures, and the logs of runs that miss more than ROUNDTABLE_OVER slots.

// fault draws the steps of one run.
type fault func(d dice) []step

// moment is a time in a cluster whose leader and holder have moved apart, anywhere in a window.
func (d dice) moment() span { return d.between(3*time.Second, 9*time.Second) }

func hit(kind, who string, length time.Duration) fault {
	return func(d dice) []step { return []step{{After: d.moment(), Kind: kind, Who: who, For: span(length)}} }
}

func hangingSigner(d dice) []step {
	return []step{{After: d.moment(), Kind: "signer-slow", Who: "holder", For: span(4 * time.Second), By: span(time.Minute)}}
}

func plannedHandoff(d dice) []step {
	return []step{{After: d.moment(), Kind: "handoff", Who: d.anyone(), To: d.standby(), When: "now"}}
}

// stallInHandoff stalls any disk at any moment of a handoff.
func stallInHandoff(d dice) []step {
	return append(plannedHandoff(d),
		step{After: d.between(0, 1200*time.Millisecond), Kind: "disk-stall", Who: d.anyone(), For: d.long(time.Second, 8*time.Second)})
}

// noise is 30 pauses of random members in about a minute.
func noise(kind string, longest time.Duration) fault {
	return func(d dice) (steps []step) {
		for range 30 {
			steps = append(steps,
				step{After: d.between(time.Second, 3*time.Second), Kind: kind, Who: d.anyone(), For: d.long(50*time.Millisecond, longest)})
		}
		return steps
	}
}

func allDisks(length time.Duration) fault {
	return func(d dice) []step {
		return []step{
			{After: d.moment(), Kind: "disk-stall", Who: "m1", For: span(length)},
			{Kind: "disk-stall", Who: "m2", For: span(length)},
			{Kind: "disk-stall", Who: "m3", For: span(length)},
		}
	}
}

// killAfterStalls stalls all disks twice, waits for the cluster to recover, and kills the holder.
func killAfterStalls(d dice) []step {
	steps := slices.Concat(allDisks(2500*time.Millisecond)(d), allDisks(2500*time.Millisecond)(d))
	steps[len(steps)-1].Settle = true
	return append(steps, hit("kill", "holder", 4*time.Second)(d)...)
}

// killAfter stalls a member, and kills the holder within 3 s after the stall's end.
func killAfter(kind, who string, longest time.Duration) fault {
	return func(d dice) []step {
		length := d.between(longest/4, longest)
		return []step{
			{After: d.moment(), Kind: kind, Who: who, For: length},
			{After: length + d.between(0, 3*time.Second), Kind: "kill", Who: "holder", For: span(4 * time.Second)},
		}
	}
}

// killLeadingHolder kills the holder before it has passed the leadership on again.
func killLeadingHolder(d dice) []step {
	return []step{
		{After: d.moment(), Kind: "leadership", To: "holder"},
		{After: d.between(50*time.Millisecond, 300*time.Millisecond), Kind: "kill", Who: "holder", For: span(4 * time.Second)},
	}
}

// apart is a cluster whose members have a round trip between them.
func apart(roundTrip time.Duration) schedule {
	return schedule{Wire: span(roundTrip / 2), P2P: span(roundTrip / 2)}
}

// losses are the slots missed in each run, sorted.
type losses []int

func (l losses) median() int { return l[len(l)/2] }

func (l losses) worst() int { return l[len(l)-1] }

func (l losses) mean() float64 {
	sum := 0
	for _, n := range l {
		sum += n
	}
	return float64(sum) / float64(len(l))
}

func (l losses) String() string {
	runs := map[int]int{}
	for _, n := range l {
		runs[n]++
	}
	return fmt.Sprintf("median %d, worst %d, mean %.2f; runs by slots missed: %v", l.median(), l.worst(), l.mean(),
		strings.Trim(fmt.Sprint(runs), "map[]"))
}

// measure runs a fault in a world. It logs each run that misses more than most slots.
func measure(t *testing.T, s schedule, f fault, runs uint64, most int) (l losses) {
	if text := os.Getenv("ROUNDTABLE_RUNS"); text != "" {
		runs = number(t, text)
	}
	if text := os.Getenv("ROUNDTABLE_OVER"); text != "" {
		most = int(number(t, text))
	}
	for s.Seed = 1; s.Seed <= runs; s.Seed++ {
		d := dice{rand.New(rand.NewPCG(s.Seed, 5))}
		s.Phase, s.Steps = d.between(0, 6*time.Second), f(d)
		r := run(t, s, options{unchecked: true})
		if r.verdict != nil && !strings.HasPrefix(r.class, "missed") {
			t.Fatalf("%v\n%v\n%s", s, r.verdict, r.log)
		}
		missed := len(r.events[len(r.events)-1].missed)
		if missed > most {
			t.Logf("%v\n%s\n%s", s, r.what(), r.log)
		}
		l = append(l, missed)
	}
	slices.Sort(l)
	return l
}

func TestWhatAFaultCosts(t *testing.T) {
	t.Attr("ci", "core")
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	const long, stall = 4 * time.Second, 3 * time.Second
	near := apart(40 * time.Millisecond)
	five, full, far, farthest := near, near, apart(100*time.Millisecond), apart(200*time.Millisecond)
	five.Members, full.Fill = 5, span(100*time.Millisecond)
	for _, row := range []struct {
		name          string
		world         schedule
		fault         fault
		median, worst int
	}{
		{"holder killed", near, hit("kill", "holder", long), 2, 2},
		{"holder frozen", near, hit("freeze", "holder", long), 2, 2},
		{"holder's manager frozen", near, hit("freeze-manager", "holder", long), 2, 2},
		{"holder cut off", near, hit("partition", "holder", long), 2, 2},
		{"holder's node frozen", near, hit("freeze-node", "holder", long), 2, 3},
		{"holder's signer refuses", near, hit("signer-dead", "holder", long), 1, 2},
		{"holder's signer hangs", near, hangingSigner, 2, 3},
		{"holder's disk hangs", near, hit("disk-stall", "holder", long), 0, 0},
		{"leader killed", near, hit("kill", "leader", long), 0, 0},
		{"leader frozen", near, hit("freeze", "leader", long), 0, 0},
		{"leader's disk hangs", near, hit("disk-stall", "leader", long), 0, 0},
		{"standby killed", near, hit("kill", "other", long), 0, 0},
		{"handoff", near, plannedHandoff, 0, 0},
		{"full blocks, holder killed", full, hit("kill", "holder", long), 1, 3},
		{"full blocks, holder cut off", full, hit("partition", "holder", long), 1, 3},
		{"full blocks, leader frozen", full, hit("freeze", "leader", long), 0, 0},
		{"full blocks, handoff", full, plannedHandoff, 0, 0},
		{"five members, holder killed", five, hit("kill", "holder", long), 2, 2},
		{"five members, leader frozen", five, hit("freeze", "leader", long), 0, 0},
		{"100 ms, holder killed", far, hit("kill", "holder", long), 2, 3},
		{"100 ms, leader frozen", far, hit("freeze", "leader", long), 0, 1},
		{"100 ms, handoff", far, plannedHandoff, 0, 0},
		{"200 ms, no fault", farthest, degrade("network", "", 30*time.Second, 0, 0), 0, 0},
		{"200 ms, standby killed", farthest, hit("kill", "other", 30*time.Second), 0, 0},
		{"200 ms, holder killed", farthest, hit("kill", "holder", long), 3, 3},
		{"200 ms, handoff", farthest, plannedHandoff, 0, 0},
		{"after stalls, holder killed", near, killAfterStalls, 2, 2},
		{"after a standby's pause, holder killed", near, killAfter("freeze", "other", stall), 2, 2},
		{"after the leader's pause, holder killed", near, killAfter("freeze", "leader", stall), 2, 2},
		{"after a standby's disk stalled, holder killed", near, killAfter("disk-stall", "other", stall), 2, 2},
		{"holder killed while it leads", near, killLeadingHolder, 2, 2},
	} {
		t.Run(row.name, func(t *testing.T) {
			l := measure(t, row.world, row.fault, 11, row.worst)
			if t.Log(l); l.median() > row.median || l.worst() > row.worst {
				t.Errorf("want a median of %d and %d at worst", row.median, row.worst)
			}
		})
	}
}

// Among other producers, a failure may come at the start or the end of our window.
func TestWhatAKillCostsAmongProducers(t *testing.T) {
	t.Attr("ci", "core")
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	world := apart(40 * time.Millisecond)
	world.Producers = 2
	for who, most := range map[string]int{"holder": 2, "leader": 0} {
		kill := func(d dice) []step {
			return []step{{After: d.between(3*time.Second, 15*time.Second), Kind: "kill", Who: who, For: span(4 * time.Second)}}
		}
		got := measure(t, world, kill, 100, most)
		if t.Logf("%s: %v", who, got); got.worst() > most {
			t.Errorf("%s: got %d missed slots at worst, want at most %d", who, got.worst(), most)
		}
	}
}

// The holder signs on by the leader's answers, and gives way if its own log stays behind [L16].
func TestWhatAHungDiskCosts(t *testing.T) {
	t.Attr("ci", "core")
	near := apart(40 * time.Millisecond)
	full := near
	full.Fill = span(100 * time.Millisecond)
	for name, c := range map[string]struct {
		world schedule
		stall time.Duration
		epoch uint64
	}{
		"a short stall":             {near, 3 * time.Second, 1},
		"a long stall":              {near, 6 * time.Second, 2},
		"a long stall, full blocks": {full, 6 * time.Second, 2},
	} {
		s := c.world
		s.Seed = 1
		s.Steps = hit("disk-stall", "holder", c.stall)(dice{rand.New(rand.NewPCG(s.Seed, 5))})
		r := run(t, s, options{})
		if missed := r.events[len(r.events)-1].missed; r.verdict != nil || r.epoch != c.epoch || len(missed) > 0 {
			t.Errorf("%s: got epoch %d, the missed slots %v and the verdict %v; want epoch %d and none",
				name, r.epoch, missed, r.verdict, c.epoch)
		}
	}
}

func TestWhatPacketLossCosts(t *testing.T) {
	t.Attr("ci", "core")
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	const most = 0.6 // the mean is about 0.4, and 0.75 for a lease without its reserve
	lossyNetwork := degrade("network", "", 10*time.Second, 60*time.Millisecond, 0.05)
	got := measure(t, apart(4*time.Millisecond), lossyNetwork, 300, unlimited)
	if t.Log(got); got.mean() > most {
		t.Errorf("got a mean of %.2f missed slots, want at most %v", got.mean(), most)
	}
}

// The short lease tolerates less noise than the fixed one, but must not lose much more by it.
func TestWhatNoiseCosts(t *testing.T) {
	t.Attr("ci", "core")
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	const stall = 1500 * time.Millisecond
	short := apart(40 * time.Millisecond)
	fixed := short
	fixed.Fixed = true
	for _, row := range []struct {
		name  string
		fault fault
		more  float64 // slots in the mean
		runs  uint64  // more where single runs differ widely
	}{
		{"processes, up to 400 ms", noise("freeze", 400*time.Millisecond), 1, 20},
		{"processes, up to 1 s", noise("freeze", time.Second), 1, 20},
		{"processes, up to 2 s", noise("freeze", 2*time.Second), 1, 80},
		{"disks, up to 1 s", noise("disk-stall", time.Second), 1, 20},
		{"disks, up to 2 s", noise("disk-stall", 2*time.Second), 1, 40},
		{"the holder's disk, once", hit("disk-stall", "holder", stall), 1, 20},
		// What is committed ahead when all disks first stall is exactly what a kill would lose.
		{"all disks, once", allDisks(stall), 1.5, 20},
		{"a disk during a handoff", stallInHandoff, 0.3, 80}, // equal, up to the sampling error of two means
	} {
		t.Run(row.name, func(t *testing.T) {
			got, peer := measure(t, short, row.fault, row.runs, unlimited), measure(t, fixed, row.fault, row.runs, unlimited)
			if t.Logf("\n%v\nfixed lease: %v", got, peer); got.mean() > peer.mean()+row.more {
				t.Errorf("want at most %v slots more than the fixed lease", row.more)
			}
		})
	}
}
