package textutil

import "testing"

func TestParse(t *testing.T) {
	for list, want := range map[string]int{
		"0": 1, "2-3,8": 3, "1, 5": 2, "1023": 1, "": 0, "-1": 0, "3-2": 0, "1-": 0, "1024": 0, "0x2": 0, "1,": 0, "0--0x": 0,
	} {
		got := 0
		if set, err := ParseCPUList(list); err == nil {
			got = set.Count()
		}
		if got != want {
			t.Errorf("%q: got %d CPUs, want %d", list, got, want)
		}
	}
}
