package drill

import (
	"testing"
	"time"

	"roundtable/drill/replay"
)

func TestAFaultMayCostItsLimitAndNoMore(t *testing.T) {
	for _, c := range []struct {
		scenario string
		options  Options
		limit    int
	}{
		{"kill-holder", Options{Latency: 20 * time.Millisecond}, 2},
		{"kill-holder", Options{Latency: 50 * time.Millisecond}, 7},
		{"partition", Options{FixedLease: true}, 7},
		{"freeze-holder", Options{FullBlocks: true}, 3},
		{"freeze-holder", Options{FullBlocks: true, FixedLease: true}, 12},
		{"kill-holder", Options{Managers: 2, Witnesses: 1}, 2},
		{"freeze-node", Options{Managers: 2}, 7},
		{"disk-stall-leader", Options{Managers: 2}, 0},
		{"disk-stall", Options{}, 0},
		{"disk-stall", Options{Managers: 2}, 7},
		{"signer-dead", Options{}, 3},
		{"disk-stall-leader", Options{}, 0},
	} {
		s, err := scenarioOf(c.scenario)
		if err != nil {
			t.Fatal(err)
		}
		for _, missed := range []int{c.limit, c.limit + 1} {
			r := Report{Limit: campaign{Plan: Plan{Sandbox: c.options}, scenario: s}.limit(), Events: []Event{{Missed: missed}}}
			if r.Passed() != (missed == c.limit) {
				t.Errorf("%s with %+v missed %d: %v", c.scenario, c.options, missed, r.Broken())
			}
		}
	}
}

func TestAFalseFailoverFailsADrillOnlyIfItCostsASlot(t *testing.T) {
	replayed := replay.Result{Epochs: []replay.Epoch{
		{Holder: "m1", First: 1, Last: 99}, {Holder: "m2", First: 100, Last: 200, At: slotTime(99)},
	}}
	for missed, passes := range map[uint64]bool{50: true, 99: false, 100: false, 150: true} {
		r := Report{Events: []Event{{Harmless: true, PreparedAt: slotTime(10), At: slotTime(10)}}, MissedSlots: []uint64{missed}}
		r.checkEpochs(replayed, nil, nil, slotTime(200))
		if r.FalseFailovers != 1 || r.Passed() != passes {
			t.Errorf("slot %d missed: %d false failovers, %v", missed, r.FalseFailovers, r.Broken())
		}
	}
}

func TestALimitDoesNotGrowWithTheReserveOrTheRoles(t *testing.T) {
	for _, e := range []Event{{ReserveMs: new(int64(2000))}, {HolderLed: true}} {
		e.Missed = 3
		if r := (Report{Limit: new(2), Events: []Event{e}}); r.verdict() != verdictFailed {
			t.Errorf("%+v: %s", e, r.verdict())
		}
	}
}
