package shortlist

import "testing"

func TestAShortenedListCountsTheRest(t *testing.T) {
	names := []string{"a", "b", "c"}
	for want, got := range map[string]string{
		"": Join(nil, 2), "a, b, c": Join(names, 3), "a, b and 1 more": Join(names, 2),
		"a, b, c and 6 more": JoinOf(names, 5, 9),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
