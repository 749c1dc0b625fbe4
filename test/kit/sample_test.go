package kit

import (
	"fmt"
	"slices"
	"testing"
)

// silent keeps these samples out of the summary of a run.
type silent struct{ *testing.T }

func (silent) Logf(string, ...any) {}

func TestConsecutiveSamplesCoverEveryCase(t *testing.T) {
	for _, cases := range []int{1, 3, 5, 61} {
		var seen []int
		for number := 18; number < 23; number++ {
			t.Setenv(SampleVariable, fmt.Sprint(number, "/5"))
			picked := SampleRange(silent{t}, "cases", cases)
			if most := (cases + 4) / 5; len(picked) == 0 || len(picked) > most {
				t.Errorf("sample %d: got %d of %d cases, want 1 to %d", number, len(picked), cases, most)
			}
			seen = append(seen, picked...)
		}
		slices.Sort(seen)
		if got := len(slices.Compact(seen)); got != cases {
			t.Errorf("got %d different cases in five samples, want all %d", got, cases)
		}
	}
}

func TestAllCasesRunByDefault(t *testing.T) {
	t.Setenv(SampleVariable, "")
	if got, want := SampleRange(t, "cases", 3), []int{0, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
