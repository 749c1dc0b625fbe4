package node

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"
)

// TestHelpersDieBeforeNodeos: when memory runs out, the kernel kills hooks, workers and volume drivers before the node, and this process keeps
// its protection.
func TestHelpersDieBeforeNodeos(t *testing.T) {
	const own = "/proc/self/oom_score_adj"
	before := must[[]byte](t)(os.ReadFile(own))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	until := []string{"-c", fmt.Sprintf(`until [ "$(cat /proc/$$/oom_score_adj)" = %d ]; do sleep 0.01; done`,
		expendableScore)}
	if err := runHook(ctx, "/bin/sh", until...); err != nil {
		t.Error("a hook:", err)
	}
	if err := RunWorker(ctx, WorkerConfig{Path: "/bin/sh", Args: until}); err != nil {
		t.Error("a worker:", err)
	}
	if after := must[[]byte](t)(os.ReadFile(own)); string(after) != string(before) {
		t.Errorf("the manager's own score was %s, and is %s", before, after)
	}
}
