package sim_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

// TestHandoffWhileBlocksFill: at the start of a window the holder signs faster than the members report. That fails no handoff.
func TestHandoffWhileBlocksFill(t *testing.T) {
	const window = chain.WindowSlots * chain.SlotMillis * time.Millisecond
	fill := func(w *world) {
		for i, m := range w.members {
			m.node.fill = 50 * time.Millisecond
			if err := m.clock.set(time.Duration(i) * 100 * time.Millisecond); err != nil { // they report at different times
				w.fail(err)
			}
		}
	}
	preparedScenario(t, 1, fill, func(w *world) error {
		for into := -time.Second; into < 2*time.Second; into += 130 * time.Millisecond {
			if err := w.pass(clock.NextTick(window) + window + into); err != nil {
				return err
			}
			id, err := w.who("holder").manager.Handoff(context.Background(), w.who("standby").id, "now", "")
			if err == nil {
				_, err = w.await(id, time.Minute, func(o fsm.Operation) bool { return o.Outcome == fsm.Done })
			}
			if err = errors.Join(err, w.settle()); err != nil {
				return fmt.Errorf("%v into the window: %w", into, err)
			}
		}
		return nil
	})
}
