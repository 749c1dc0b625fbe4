package sim_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/internal/clock"
)

// machineClock is the clock of a machine's manager and node: the virtual time, shifted as a sandbox shifts a real clock. A step moves only
// the wall clock; elapsed times stay correct.
type machineClock struct {
	*clock.Clock
	path string
}

// machineClocks are the members' clocks for all runs, which are sequential: a mapping lasts as long as the process.
var machineClocks [5]machineClock

func openClocks(dir string) error {
	for i := range machineClocks {
		path := filepath.Join(dir, strconv.Itoa(i))
		c, err := clock.Open(path)
		if err != nil {
			return err
		}
		machineClocks[i] = machineClock{c, path}
	}
	return nil
}

func (c machineClock) set(offset time.Duration) error { return clock.Write(c.path, offset, 0) }

// step shifts the clock, in addition to earlier shifts.
func (c machineClock) step(by time.Duration) error { return c.set(c.Shift() + by) }

var errClockJump = errors.New("the clock jumped")

// watchClock makes a process exit when its machine's clock jumps, like package manager; it checks once per slot.
func watchClock(ctx context.Context, frozen *freezer, g *gate, fatal func(error)) {
	for ctx.Err() == nil {
		pause(ctx, clock.NextTick(chain.SlotMillis*time.Millisecond))
		frozen.wait()
		if jump := g.checkClocks(); jump != 0 {
			fatal(fmt.Errorf("%w by %v", errClockJump, jump))
			return
		}
	}
}

func TestTheStartOfAMemberWhoseClockStaysAheadIsCorrectedOnce(t *testing.T) {
	for ahead, want := range map[time.Duration]int{time.Minute: 0, time.Hour: 1} {
		t.Run(ahead.String(), func(t *testing.T) {
			twoNodesAndAWitness(t, "m3", func(w *world) error {
				m := w.named("m2")
				err := errors.Join(w.kill(m), m.clock.set(ahead), w.start(m), w.pass(3*time.Minute))
				if got := len(w.told("clock.corrected")); got != want {
					return fmt.Errorf("got %d events clock.corrected in 3 minutes, want %d", got, want)
				}
				return err
			})
		})
	}
}
