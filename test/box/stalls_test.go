package box

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/drill"
	"roundtable/drill/stall"
)

// recorder counts what a test reports.
type recorder struct {
	testing.TB
	errors, logs int
}

func (r *recorder) Errorf(string, ...any) { r.errors++ }
func (r *recorder) Logf(string, ...any)   { r.logs++ }

func TestOnlyAStallAtThatTimeExcuses(t *testing.T) {
	measured := stallsSince
	defer func() { stallsSince = measured }()
	synctest.Test(t, func(t *testing.T) {
		began, slot := time.Now(), drill.SlotNow()
		s := stall.Stall{From: began, To: began.Add(3 * time.Second)}
		stallsSince = func(since time.Time) []stall.Stall {
			if since.Before(s.To) {
				return []stall.Stall{s}
			}
			return nil
		}
		never := errors.New("never")
		for _, want := range []time.Duration{8 * time.Second, 5 * time.Second} { // with the stall, and after it
			if took, err := Await(t.Context(), 5*time.Second, func(context.Context) error { return never }); took != want ||
				!errors.Is(err, never) {
				t.Errorf("it waited %v, want %v: %v", took, want, err)
			}
		}
		r := &recorder{TB: t}
		ErrorUnlessStalled(r, began, "during the stall")
		ErrorUnlessStalled(r, s.To, "after it")
		left := Unexcused(r, []uint64{slot + 1, slot + 20})
		if !slices.Equal(left, []uint64{slot + 20}) || r.errors != 1 || r.logs != 2 {
			t.Errorf("unexcused: %v, %d errors, %d excuses", left, r.errors, r.logs)
		}
	})
}
