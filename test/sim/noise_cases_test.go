package sim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/test/kit"
)

// The tests of this file compare a cluster with a plain nodeos on the same noisy hosts.

const noiseSeeds = 8

// noisyDay returns a day with punctual neighbors and two producers, on which stalls meet our windows about ten times as
// often as among 21.
func noisyDay(t *testing.T, h hosts, length time.Duration) day {
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	return day{length: length, producers: 2, finality: fixedKey, hosts: h}
}

// times returns hosts that stall and pause more often.
func (h hosts) times(factor float64) hosts {
	h.stalls, h.pauses = h.stalls*factor, h.pauses*factor
	return h
}

// dayResults has one result for each seed.
type dayResults []dayResult

func overSeeds(t *testing.T, d day, seeds uint64, live func(day, *testing.T) dayResult) (results dayResults) {
	for d.seed = 1; d.seed <= seeds; d.seed++ {
		results = append(results, live(d, t))
	}
	return results
}

func (results dayResults) slots() (sum int) {
	for _, r := range results {
		sum += r.slots
	}
	return sum
}

func (results dayResults) failovers() (sum int) {
	for _, r := range results {
		sum += r.failovers
	}
	return sum
}

func (results dayResults) String() string {
	var slots []int
	for _, r := range results {
		slots = append(slots, r.slots)
	}
	return fmt.Sprintf("%d slots %v and %d failovers", results.slots(), slots, results.failovers())
}

func TestDenseNoise(t *testing.T) {
	t.Attr("ci", "noise")
	const length = 40 * time.Minute
	for _, h := range kit.Sample(t, "kinds of hosts", []hosts{cloudHosts, farHosts}) {
		t.Run(h.name, func(t *testing.T) {
			d := noisyDay(t, h.times(12), length)
			got, plain := overSeeds(t, d, noiseSeeds, day.bareCluster), overSeeds(t, d, noiseSeeds, day.plain)
			if t.Logf("cluster: %v; plain: %v", got, plain); got.slots() > plain.slots() {
				t.Errorf("got %d missed slots, want at most the plain nodeos' %d", got.slots(), plain.slots())
			}
		})
	}
	t.Run("one member down", func(t *testing.T) {
		d := noisyDay(t, cloudHosts.times(12), length)
		plain := overSeeds(t, d, noiseSeeds, day.plain)
		d.fault = func(w *world) error { return w.kill(w.members[2]) }
		got := overSeeds(t, d, noiseSeeds, day.bareCluster)
		if t.Logf("cluster: %v; plain: %v", got, plain); float64(got.slots()) > 1.3*float64(plain.slots()) {
			t.Errorf("got %d missed slots, want at most 1.3 times the plain nodeos' %d", got.slots(), plain.slots())
		}
	})
	t.Run(poorHosts.name, func(t *testing.T) {
		const seeds = 3 * noiseSeeds // on these hosts, the sums of eight differ too much
		d := noisyDay(t, poorHosts.times(2), length)
		got, plain := overSeeds(t, d, seeds, day.bareCluster), overSeeds(t, d, seeds, day.plain)
		t.Logf("cluster: %v; plain: %v", got, plain)
		if float64(got.slots()) > 1.75*float64(plain.slots()) { // measured: 1.4 times
			t.Errorf("got %d missed slots, want at most 1.75 times the plain nodeos' %d", got.slots(), plain.slots())
		}
	})
}

// TestAYear estimates the slots that noise costs a cluster among 21 producers, beyond what it costs a plain nodeos.
func TestAYear(t *testing.T) {
	t.Attr("ci", "noise")
	const length = 2 * time.Hour
	const slotsPerYear = 2.0 / 21 * 365 * 24 * float64(time.Hour) / float64(length) // for one slot of one run
	// savedByFailovers is what failures and restarts cost a plain nodeos in a year: see docs/measurements.md.
	const savedByFailovers = 1370
	for _, h := range kit.Sample(t, "kinds of hosts", allHosts) {
		t.Run(h.name, func(t *testing.T) {
			d := noisyDay(t, h, length)
			got, plain := overSeeds(t, d, noiseSeeds, day.bareCluster), overSeeds(t, d, noiseSeeds, day.plain)
			var bySeed []float64
			for i := range got {
				bySeed = append(bySeed, float64(got[i].slots-plain[i].slots)*slotsPerYear)
			}
			mean := float64(got.slots()-plain.slots()) * slotsPerYear / noiseSeeds
			t.Logf("cluster: %v; plain: %v; a year: %.0f, by seed %.0f to %.0f",
				got, plain, mean, slices.Min(bySeed), slices.Max(bySeed))
			if mean >= savedByFailovers {
				t.Errorf("got %.0f slots a year lost to noise, want fewer than the %d that the cluster saves", mean, savedByFailovers)
			}
		})
	}
}
