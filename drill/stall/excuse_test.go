package stall

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func period(from, to time.Duration) Period { return Period{start.Add(from), start.Add(to)} }

func stalled(from, to time.Duration) Stall {
	return Stall{"CPU 0", start.Add(from), start.Add(to)}
}

func TestAftermathGrowsWithTheStall(t *testing.T) {
	first := slotAt(start)
	for length, last := range map[time.Duration]uint64{300 * ms: 2, 449 * ms: 2, 450 * ms: 4, 999 * ms: 5, 1000 * ms: 11} {
		covered := slices.DeleteFunc(Range(first-20, first+40), func(slot uint64) bool {
			return !stalled(0, length).Covers(slot)
		})
		if want := Range(first, first+last); !slices.Equal(covered, want) {
			t.Errorf("a stall of %v covers %v, want %v", length, covered, want)
		}
	}
}

func TestSlots(t *testing.T) {
	s := slotAt(start)
	short := []Stall{stalled(0, 300*ms)} // covers s to s+2
	for name, c := range map[string]struct {
		missed, watched []uint64
		limit           int
		want            Verdict
	}{
		"nothing missed while overloaded": {nil, Range(s, s+2), 0, Met},
		"within the limit":                {[]uint64{s, s + 9}, Range(s, s+9), 2, Met},
		"in the stall":                    {[]uint64{s, s + 2}, Range(s, s+9), 0, Excused},
		"after the stall":                 {[]uint64{s + 3}, Range(s, s+9), 0, Failed},
		"before the stall":                {[]uint64{s - 1}, Range(s-1, s+9), 0, Failed},
		"the rest is within the limit":    {Range(s, s+4), Range(s, s+9), 2, Excused},
		"the rest exceeds the limit":      {Range(s, s+5), Range(s, s+9), 2, Failed},
		"exactly half is covered":         {[]uint64{s}, Range(s, s+5), 0, Excused},
		"more than half is covered":       {[]uint64{s}, Range(s, s+4), 0, NotJudged},
		"overload hides no failure":       {[]uint64{s + 4}, Range(s, s+4), 0, Failed},
		"nothing was watched":             {[]uint64{s}, nil, 0, NotJudged},
	} {
		r := Slots(c.missed, c.limit, c.watched, short)
		if r.Verdict != c.want || strings.Contains(r.String(), LogPrefix) != (c.want == Excused) {
			t.Errorf("%s: %v, want %v", name, r, c.want)
		}
	}
}

func TestEvent(t *testing.T) {
	short := []Stall{stalled(0, 300*ms)} // reaches to 1300 ms
	minute := period(-time.Second, time.Minute)
	for name, c := range map[string]struct {
		event, watched Period
		want           Verdict
	}{
		"in the stall":         {At(start.Add(100 * ms)), minute, Excused},
		"in the aftermath":     {At(start.Add(1300 * ms)), minute, Excused},
		"after the aftermath":  {period(1301*ms, time.Minute), minute, Failed},
		"before the stall":     {period(-time.Second, -ms), minute, Failed},
		"around the stall":     {period(-time.Second, 2*time.Second), minute, Excused},
		"mostly in the stall":  {At(start), period(0, 2*time.Second), NotJudged},
		"nothing was watched":  {At(start), At(start), NotJudged},
		"overloaded elsewhere": {At(start.Add(2 * time.Second)), period(0, 2*time.Second), Failed},
	} {
		if r := Event(c.event, c.watched, short); r.Verdict != c.want {
			t.Errorf("%s: %v, want %v", name, r, c.want)
		}
	}
}

func TestCoveredTimeCountsOverlapsOnce(t *testing.T) {
	stalls := []Stall{stalled(9*time.Second, 9300*ms), stalled(500*ms, 800*ms), stalled(-time.Second, -700*ms),
		stalled(0, 300*ms), stalled(time.Minute, 2*time.Minute)}
	if got := CoveredTime(period(0, 10*time.Second), stalls); got != 2800*ms {
		t.Errorf("got %v, want 2.8s", got)
	}
}

func TestOnlyMetAndExcusedPass(t *testing.T) {
	for v, want := range map[Verdict]bool{0: false, Met: true, Excused: true, NotJudged: false, Failed: false} {
		if v.Passed() != want {
			t.Errorf("%v: Passed is %v", v, !want)
		}
	}
}
