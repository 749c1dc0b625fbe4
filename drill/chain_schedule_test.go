package drill

import (
	"math/rand/v2"
	"testing"
	"time"
)

func sandboxWithProducers(producers int) *Sandbox {
	return &Sandbox{Producer: "mybp", opts: Options{Producers: producers},
		others: &otherProducers{names: otherNames[:producers-1]}}
}

// Whenever a run is ready, its fault is as likely in one quarter of a second of our window as in any other.
func TestFaultsAreUniformInOurWindow(t *testing.T) {
	const draws, bins = 4800, 24
	for _, producers := range []int{1, 3, 21} {
		d := drill{Sandbox: sandboxWithProducers(producers), rand: rand.New(rand.NewPCG(1, 2)), inWindow: producers > 1}
		now := slotTime(252_005).Add(130 * time.Millisecond)
		var count [bins]int
		for range draws {
			at := d.randomEventTime(now, false)
			building := slotAt(at) + 1
			if at.Before(now) || !d.isOurSlot(building) {
				t.Fatalf("%d producers: at %v it drew %v, when slot %d is being built", producers, now, at, building)
			}
			count[int(building%12)*2+phase(at)/250]++
		}
		for i, n := range count {
			if n < draws/bins*3/4 || n > draws/bins*5/4 {
				t.Errorf("%d producers: %d of %d draws fell into part %d of %d", producers, n, draws, i, bins)
			}
		}
	}
}

func TestOurWindowComesSoonAfterTheStart(t *testing.T) {
	s := sandboxWithProducers(21)
	s.opts.earlyWindow = true
	earliest := slotAt(time.Now().Add(standInStartupTime))
	s.chooseSchedulePosition()
	latest := slotAt(time.Now().Add(standInStartupTime)) + 12
	first := slotAt(time.Now())
	for !s.isOurSlot(first) {
		first++
	}
	if first < earliest || first > latest {
		t.Errorf("our window begins with slot %d, not between %d and %d", first, earliest, latest)
	}
}
