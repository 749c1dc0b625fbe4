package drill

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiwire "roundtable/api/wire"
	"roundtable/drill/stall"
	"roundtable/internal/clock"
)

func viewOf(holder, leader string, reserveMs int64) View {
	return View{Holder: holder, Leader: leader, reserve: apiwire.Reserve{Ms: &reserveMs}}
}

func TestAtRest(t *testing.T) {
	if err := viewOf("m1", "m2", 500).checkSteady(); err != nil {
		t.Error(err)
	}
	for _, v := range []View{
		viewOf("m1", "m2", 501), viewOf("m1", "m1", 0), viewOf("m1", "", 0), {Holder: "m1", Leader: "m2"},
	} {
		if v.checkSteady() == nil {
			t.Errorf("%+v counts as at rest", v)
		}
	}
}

// scripted is a system that only has a status.
type scripted struct {
	system
	status func() View
}

func (s scripted) currentView(context.Context, *Sandbox) (View, error) { return s.status(), nil }

func TestAFaultWaitsForRest(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		unrest      View
		from, until time.Duration // when the cluster is not at rest
		want        time.Duration // when the fault comes; suitable moments are 6 s apart
		wantErr     string
	}{
		"at rest":              {want: 6 * time.Second},
		"a standby comes back": {unrest: viewOf("m1", "m2", 900), until: 34 * time.Second, want: 36 * time.Second},
		"unrest at the moment": {
			unrest: viewOf("m1", "m1", 0), from: time.Second, until: 7 * time.Second, want: 12 * time.Second,
		},
		"a stuck reserve":     {unrest: viewOf("m1", "m2", 2000), until: never, wantErr: "reserve is 2000 ms"},
		"a holder that leads": {unrest: viewOf("m1", "m1", 0), until: never, wantErr: "quiet: the holder m1 is also"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				d := &drill{Sandbox: &Sandbox{system: scripted{status: func() View {
					if age := time.Since(began); c.from <= age && age < c.until {
						return c.unrest
					}
					return viewOf("m1", "m2", 20)
				}}}}
				unsteady, err := d.awaitSteadyMoment(t.Context(), func(ctx context.Context) error {
					return clock.Sleep(ctx, 6*time.Second-time.Since(began)%(6*time.Second))
				})
				if c.wantErr != "" {
					if err == nil || !strings.Contains(err.Error(), c.wantErr) {
						t.Errorf("error %v, want %q", err, c.wantErr)
					}
				} else if err != nil || unsteady || time.Since(began) != c.want {
					t.Errorf("after %v: restless %v, %v", time.Since(began), unsteady, err)
				}
			})
		})
	}
}

func TestWhichStallsPreventRest(t *testing.T) {
	waited := stall.Period{From: slotTime(100), To: slotTime(190)}
	stalled := func(slot uint64, length time.Duration) stall.Stall {
		return stall.Stall{From: slotTime(slot), To: slotTime(slot).Add(length)}
	}
	var many []stall.Stall
	for slot := uint64(100); slot < 190; slot += 3 {
		many = append(many, stalled(slot, 300*time.Millisecond))
	}
	for name, c := range map[string]struct {
		stalls []stall.Stall
		want   bool
	}{
		"none":            {nil, false},
		"a few short":     {many[:3], false},
		"many short":      {many, true},
		"one long":        {[]stall.Stall{stalled(150, time.Second)}, true},
		"before the wait": {[]stall.Stall{stalled(90, 2*time.Second)}, false},
	} {
		if got := preventsSteady(c.stalls, waited); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
