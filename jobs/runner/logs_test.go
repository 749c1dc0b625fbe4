package runner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"roundtable/fsm"
	"roundtable/internal/private"
)

// A cluster that is created anew in the same homes numbers its attempts from the start again.
func TestAnEarlierClustersOutputDisplacesNothing(t *testing.T) {
	work := func(_ context.Context, a Attempt) Result {
		a.Log(private.NewOutput(fmt.Sprintf("new run %d\n", a.Work.Firing)))
		return Result{End: fsm.EndFinal}
	}
	for name, old := range map[string]int{"first cluster": 0, "earlier cluster": 16} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, work, func(r *rig) {
				r.stop()
				dir := filepath.Join(string(r.cfg.Logs), "j")
				must(r.t, os.MkdirAll(dir, 0o700))
				for i := range old {
					file := filepath.Join(dir, fmt.Sprintf("%d-%d.log", 300+i, 900_000+i))
					must(r.t, os.WriteFile(file, []byte("old cluster\n"), 0o600))
				}
				ctx, cancel := context.WithCancel(r.t.Context())
				var wg sync.WaitGroup
				wg.Go(func() { New(r.cfg).Run(ctx) })
				defer wg.Wait()
				defer cancel()

				r.fire()
				r.fire()
				for firing, want := range map[uint64]string{0: "new run 2\n", 1: "new run 1\n"} {
					if got, err := r.cfg.Logs.Read("j", firing, 0); got.Text.Reveal() != want {
						r.t.Errorf("asked for run %d: got %q and the error %v, want %q", firing, got.Text.Reveal(), err, want)
					}
				}
			})
		})
	}
}
