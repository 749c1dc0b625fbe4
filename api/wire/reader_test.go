package wire

import "testing"

func TestASummaryCountsAllConflicts(t *testing.T) {
	listed := []string{"0000000100.dbin.zst: it is empty", "29 more files"}
	for name, test := range map[string]struct{ count, want int }{
		"a list that was cut":           {count: 30, want: 30},
		"a release that sends no count": {count: 0, want: 2},
	} {
		reader := Reader{Conflicts: listed, ConflictCount: test.count}
		if got := reader.Summary().Conflicts; got != test.want {
			t.Errorf("%s: got %d conflicts, want %d", name, got, test.want)
		}
	}
}
