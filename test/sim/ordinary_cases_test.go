package sim_test

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

// ordinaryDay returns a day among 21 producers. ROUNDTABLE_SEED sets its seed and ROUNDTABLE_DAY its length, which by
// default just suffices for the routine work. ROUNDTABLE_LOG=1 prints the members' logs.
func ordinaryDay(t *testing.T, h hosts, f finality) day {
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	length, err := time.ParseDuration(cmp.Or(os.Getenv("ROUNDTABLE_DAY"), "25m"))
	if err != nil {
		t.Fatal(err)
	}
	seed := number(t, cmp.Or(os.Getenv("ROUNDTABLE_SEED"), "1"))
	return day{seed: seed, length: length, producers: 21, finality: f, hosts: h, neighbors: ordinaryNeighbors}
}

// calmHosts have no noise.
var calmHosts = hosts{name: "calm", roundTrip: 40 * time.Millisecond}

func TestOrdinaryDay(t *testing.T) {
	t.Attr("ci", "ordinary-day")
	for _, h := range allHosts {
		for _, f := range []finality{beforeSavanna, fixedKey, switchableKey} {
			t.Run(h.name+"/"+string(f), func(t *testing.T) {
				d := ordinaryDay(t, h, f)
				got, plain := d.cluster(t), d.plain(t)
				t.Logf("%v; the plain nodeos missed %d slots and %d votes", got, plain.slots, plain.votes)
				snapshots := 3
				if f == fixedKey {
					snapshots = 2
				}
				if got.snapshots < snapshots || got.backups == 0 || got.jobs == 0 {
					t.Errorf("got %v, want %d snapshots, a backup and a job", got, snapshots)
				}
				if got.votes > 0 || got.switches > 2 {
					t.Errorf("got %d missed votes and %d finalizer switches, want 0 and at most 2", got.votes, got.switches)
				}
				if h == metalHosts || h == cloudHosts {
					wantQuiet(t, got, plain.slots)
				} else if got.slots > plain.slots || got.failovers > 1 || len(got.notifications) > got.failovers {
					t.Errorf("got %v, want at most %d slots, and one failover for lost packets", got, plain.slots)
				}
			})
		}
	}
	// The days above have too few slots of ours to show a weak lease.
	t.Run("dense", func(t *testing.T) {
		d := noisyDay(t, farHosts.times(12), 10*time.Minute)
		got, plain := overSeeds(t, d, 4, day.bareCluster), overSeeds(t, d, 4, day.plain)
		if t.Logf("cluster: %v; plain: %v", got, plain); got.slots() > plain.slots() {
			t.Errorf("got %d missed slots, want at most the plain nodeos' %d", got.slots(), plain.slots())
		}
		if got.failovers() > 5 { // there are about 2, and 13 without the reserve
			t.Errorf("got %d failovers, want at most 5", got.failovers())
		}
	})
}

func wantQuiet(t *testing.T, got dayResult, mostSlots int) {
	t.Helper()
	if got.slots > mostSlots || got.failovers > 0 || len(got.notifications) > 0 {
		t.Errorf("got %d missed slots, %d failovers and the notifications %q; want at most %d slots and nothing else",
			got.slots, got.failovers, got.notifications, mostSlots)
	}
}

func wantAlert(t *testing.T, got dayResult, code, severity, text string) {
	t.Helper()
	matches := func(a wire.Alert) bool {
		return a.Code == code && a.Severity == severity && strings.Contains(a.Text, text)
	}
	if !slices.ContainsFunc(got.alerts, matches) {
		t.Errorf("got the alerts %+v, want %s as %s with %q", got.alerts, code, severity, text)
	}
}

func TestNeighborsMoveNothing(t *testing.T) {
	t.Attr("ci", "ordinary-day")
	by := func(ms time.Duration) []time.Duration { return []time.Duration{ms * time.Millisecond} }
	for name, n := range map[string]neighbors{
		"the next drops one block":   {nextLate: 1, lateBy: by(700)},
		"the next drops four blocks": {nextLate: 1, lateBy: by(2200)},
		"the previous is 2 s late":   {previousLate: 1, lateBy: by(2000)},
		"the previous is 3 s late":   {previousLate: 1, lateBy: by(3000)},
		"both are late":              {previousLate: 1, nextLate: 1, lateBy: by(1200)},
	} {
		for _, f := range []finality{beforeSavanna, switchableKey} {
			t.Run(name+"/"+string(f), func(t *testing.T) {
				d := ordinaryDay(t, calmHosts, f)
				d.neighbors, d.length = n, 7*time.Minute
				got := d.cluster(t)
				if wantQuiet(t, got, d.plain(t).slots); got.slots > 0 {
					wantAlert(t, got, wire.AlertSlotsMissed, wire.Info, "all at a change of producers")
				}
			})
		}
	}
}

func TestASmallLossInEveryWindowIsNoticed(t *testing.T) {
	d := ordinaryDay(t, calmHosts, switchableKey)
	d.neighbors = neighbors{nextLate: 1, lateBy: []time.Duration{700 * time.Millisecond}}
	d.producers, d.length = 3, 4*time.Minute
	got := d.cluster(t)
	if wantAlert(t, got, wire.AlertSlotsMissed, wire.Warning, "at the end"); len(got.notifications) != 1 || got.failovers > 0 {
		t.Errorf("got %v, want one notification and no failover", got)
	}
}

func TestOptionalWorkKeepsOurVote(t *testing.T) {
	t.Attr("ci", "ordinary-day")
	reasons := map[finality]string{fixedKey: "no working [finalizer] section", switchableKey: "could not be passed on"}
	for f, reason := range reasons {
		d := ordinaryDay(t, calmHosts, f)
		d.fault = func(w *world) error {
			w.peers.voting.update(func() { w.peers.voting.refuses = true })
			return nil
		}
		got := d.cluster(t)
		if wantAlert(t, got, "snapshot_old", wire.Info, reason); got.votes > 0 || got.snapshots != 2 || got.backups != 1 {
			t.Errorf("%s: got %v, want no missed vote, and two snapshots and a backup on the other members", f, got)
		}
	}
}

func TestOptionalWorkKeepsTheLastStandby(t *testing.T) {
	t.Attr("ci", "ordinary-day")
	d := ordinaryDay(t, calmHosts, beforeSavanna)
	d.length, d.fault = 80*time.Minute, func(w *world) error { return w.kill(w.members[2]) }
	got := d.cluster(t)
	if got.snapshots+got.backups > 0 {
		t.Errorf("got %v, want no snapshot and no backup", got)
	}
	wantAlert(t, got, "snapshot_old", wire.Info, "no fit standby would be left: m3")
	wantAlert(t, got, wire.AlertPlanLate, wire.Warning, "no fit standby would be left: m3")
}
