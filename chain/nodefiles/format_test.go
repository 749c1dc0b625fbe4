package nodefiles

import "testing"

func TestReads(t *testing.T) {
	for _, c := range []struct {
		version, kind, madeBy string
		want                  bool
	}{
		{"v1.2.2", "data", "v1.2.2", true},
		{"v1.2.3", "data", "v1.2.2", false},
		{"v1.2.2", "snapshot", "v1.2.3", true},
		{"v1.2.2", "snapshot", "v5.0.3wax02", true},
		{"v5.0.3", "snapshot", "v1.0.0", false},
		{"v1.1.5", "snapshot", "v1.2.0", false},
		{"", "snapshot", "", false},
	} {
		if got := ReadsFormat(c.version, c.kind, c.madeBy); got != c.want {
			t.Errorf("%q reads a %s backup of %q: got %t, want %t", c.version, c.kind, c.madeBy, got, c.want)
		}
	}
}
