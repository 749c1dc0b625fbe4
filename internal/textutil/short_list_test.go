package textutil

import "testing"

func TestAShortenedListCountsTheRest(t *testing.T) {
	names := []string{"a", "b", "c"}
	for want, got := range map[string]string{
		"": ShortList(nil, 2), "a, b, c": ShortList(names, 3), "a, b and 1 more": ShortList(names, 2),
		"a, b, c and 6 more": ShortListOf(names, 5, 9),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
