package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestRogueSigner starts a node outside the cluster that has the producer's key and signs every slot. This cannot be prevented, but the
// members detect blocks of their producer that they did not sign: an alarm in the history, a counter, and a sealed gate on the member that
// detected it.
func TestRogueSigner(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := start(t, drill.Options{})
	box.StartRogue(t, b.Sandbox, filepath.Join(built, "simnodeos"))
	took := box.Eventually(t, 30*time.Second, "the alarm", func(ctx context.Context) error {
		doubled, sealed := 0.0, ""
		for _, m := range b.Members {
			n, err := box.Metric(ctx, m, "roundtable_slots_doubled_total")
			if err != nil {
				return err
			}
			doubled += n
		}
		o, err := b.Overview(ctx)
		if err != nil {
			return err
		}
		for _, m := range o.Members {
			sealed += m.Sealed
		}
		history, err := b.API().History(ctx, 0)
		if err != nil {
			return err
		}
		alarm := slices.ContainsFunc(history, func(e wire.Event) bool { return e.Kind == "alarm.doubled" })
		if doubled == 0 || sealed == "" || !alarm {
			return fmt.Errorf("doubled %v, sealed %q, an alarm: %v", doubled, sealed, alarm)
		}
		return nil
	})
	t.Logf("noticed after %v", took.Round(time.Millisecond))
	box.Eventually(t, 20*time.Second, "a closed gate", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		if err != nil {
			return err
		}
		for _, v := range o.Members {
			if v.Sealed == "" {
				continue
			}
			open, err := box.Metric(ctx, b.Get(v.ID), "roundtable_gate_open")
			if err != nil || open != 0 || v.Fit {
				return errors.Join(err, fmt.Errorf("%s is sealed: gate open %v, fit %v", v.ID, open, v.Fit))
			}
		}
		return nil
	})
}
