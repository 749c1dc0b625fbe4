package clustertest

import "testing"

func TestDeprecatedMend(t *testing.T) {
	h := New(1, 0)
	h.Cut("a", "b")
	h.Cut("a", "c")
	h.Mend("a", "b")
	if h.isCut("a", "b") || !h.isCut("a", "c") {
		t.Error("Mend must end exactly one cut")
	}
}
