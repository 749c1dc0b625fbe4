package due

import (
	"testing"
	"time"
)

func TestLatestIsTheLastValueThatNextPasses(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	start := time.Date(2027, time.March, 26, 0, 0, 0, 0, time.UTC).UnixMilli() // two days before a clock change
	for _, s := range []Schedule{
		{Period: 7 * hour},
		{Cron: "30 2 * * *", Zone: "Europe/Berlin"},
		{Cron: "0 1,2,20 * * *"},
	} {
		first, err := s.Next(start, start)
		if err != nil {
			t.Fatal(err)
		}
		want := first
		for range 20 {
			next, err := s.Next(first, want)
			if err != nil {
				t.Fatal(err)
			}
			for _, at := range []int64{want, want + 1, next - 1} {
				if got, err := s.Latest(first, at); got != want || err != nil {
					t.Errorf("%+v at %d: got %d, %v, want %d", s, at, got, err, want)
				}
			}
			want = next
		}
	}
}

func TestFitJitter(t *testing.T) {
	const minute = 60_000
	blocks := Schedule{Period: 10, BlockMillis: 500}
	for name, tt := range map[string]struct {
		schedule     Schedule
		jitter, want int64
	}{
		"shorter than the period": {Schedule{Period: 1000}, 999, 999},
		"as long as the period":   {Schedule{Period: 1000}, 1000, 500},
		"shorter than the blocks": {blocks, 4999, 4999},
		"as long as the blocks":   {blocks, 5000, 2500},
		"a short gap of cron":     {Schedule{Cron: "0,10 0 * * *"}, 60 * minute, 5 * minute},
		"no later run":            {Schedule{BlockMillis: 500}, minute, minute},
	} {
		if got := tt.schedule.FitJitter(0, tt.jitter); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

// Members of other releases must compute the same delay.
func TestFiresAtNeverChanges(t *testing.T) {
	if got := (Schedule{Period: 3_600_000}).FiresAt("nightly", 1_800_000_000_000, 60_000); got != 1_800_000_008_954 {
		t.Errorf("by time: got %d", got)
	}
	if got := (Schedule{Period: 7200, BlockMillis: 500}).FiresAt("nightly", 1000, 60_000); got != 1064 {
		t.Errorf("by blocks: got %d", got)
	}
}
