package child

import (
	"context"
	"fmt"
	"testing"
	"time"

	"roundtable/test/kit"
)

// TestHelpersDieBeforeNodeos: when memory runs out, the kernel kills hooks, workers and volume drivers before the node,
// and this process keeps its protection.
func TestHelpersDieBeforeNodeos(t *testing.T) {
	const own = "/proc/self/oom_score_adj"
	before := kit.ReadFile(t, own)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	until := []string{"-c", fmt.Sprintf(`until [ "$(cat /proc/$$/oom_score_adj)" = %d ]; do sleep 0.01; done`,
		ExpendableScore)}
	if err := runHook(ctx, "/bin/sh", until...); err != nil {
		t.Error("a hook:", err)
	}
	if err := (Helper{Path: "/bin/sh", Args: until}).Run(ctx); err != nil {
		t.Error("a worker:", err)
	}
	if after := kit.ReadFile(t, own); after != before {
		t.Errorf("the manager's own score was %s, and is %s", before, after)
	}
}
