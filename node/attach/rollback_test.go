package attach

import (
	"errors"
	"strings"
	"testing"
)

// In a cluster of two, a failed attach either uses up the join string or leaves the other member without a quorum.
func TestAFailedAttachSaysWhatBecameOfItsMember(t *testing.T) {
	for role, want := range map[string]struct{ now, hint string }{
		"paused": {"m1 has left the cluster", "roundtable members add m1"},
		"":       {"m1 is still a member, and the others have no quorum", "repeat the command"},
	} {
		model(t, setup{Role: role, Fewer: 1, Stop: "does nothing"}, 0, func(w *world) {
			err := w.attach(fault{}).err
			got, ok := errors.AsType[*Stopped](err)
			if !ok || !strings.Contains(got.Now, want.now) || !strings.Contains(got.Hint, want.hint) {
				t.Errorf("role %q: got %#v, want %q", role, got, want)
			}
		})
	}
}
