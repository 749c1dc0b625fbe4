package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
)

// envMoves is how often production moves; 3 times without it.
const envMoves = "ROUNDTABLE_TEST_MOVES"

// order sends a command with sync=true, which must succeed, and returns how long it took.
func (b *sandbox) order(m *drill.Member, name string) time.Duration {
	b.T.Helper()
	begun := time.Now()
	status, body, err := box.HTTP(b.T.Context(), http.MethodPost, m.API+"/v1/"+name+"?sync=true")
	if err != nil || status != http.StatusOK || body != "Success: "+name+" completed\n" {
		b.T.Fatalf("%s on %s: %v, %d %q", name, m.ID, err, status, body)
	}
	return time.Since(begun)
}

// answers waits until a request is answered with a text.
func (b *sandbox) answers(m *drill.Member, path, want string) {
	b.T.Helper()
	b.Eventually(time.Minute, fmt.Sprintf("%s of %s is %q", path, m.ID, want), func(ctx context.Context) error {
		_, body, err := box.HTTP(ctx, http.MethodGet, m.API+path)
		if err == nil && body != want {
			err = errors.New(body)
		}
		return err
	})
}

// TestNodeManagerScript does what scripts for node-manager do, with its requests alone: production moves to and fro between two members, and
// their nodes are stopped, started and reloaded. No slot is missed.
func TestNodeManagerScript(t *testing.T) {
	t.Parallel()
	moves := 3
	if text := os.Getenv(envMoves); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			t.Fatalf("%s must be a number, not %q", envMoves, text)
		}
		moves = n
	}
	b := start(t, drill.Options{})
	source, target := b.Members[0], b.Members[1]
	b.order(source, "safely_resume_production")
	var took []time.Duration
	for i := range moves {
		took = append(took, b.order(source, "safely_pause_production")+b.order(target, "safely_resume_production"))
		if holder := b.View().Holder(); holder != target.ID {
			t.Fatalf("move %d to %s: %s holds", i+1, target.ID, holder)
		}
		if i == 0 {
			b.order(source, "maintenance")
			b.answers(source, "/v1/is_running", `{"is_running":false}`)
			b.order(source, "resume")
			b.answers(source, "/v1/is_running", `{"is_running":true}`)
			b.order(source, "safely_reload")
		}
		b.answers(source, "/healthz", "ready\n")
		source, target = target, source
	}
	b.order(source, "maintenance") // of the holder
	b.order(source, "resume")
	b.answers(source, "/healthz", "ready\n")
	r := b.CheckSlots(false)
	slices.Sort(took)
	t.Logf("%d moves: median %s, longest %s; %d slots due, %d missed, %d signed twice", moves, took[len(took)/2].Round(time.Millisecond), took[len(took)-1].Round(time.Millisecond), r.SlotsDue, r.Missed.Total, r.Doubled)
}

// TestOldRunbook switches the block producer with the eight steps of manageos' manual, in its order and with its commands. A deleted pod is a manager
// that gets SIGTERM and is started again. Each node stops only after manager.stop_delay.
func TestOldRunbook(t *testing.T) {
	t.Parallel()
	const delay = time.Second
	b := start(t, drill.Options{Env: []string{"ROUNDTABLE_MANAGER_STOP_DELAY=" + delay.String()}})
	source := b.Get(b.View().Holder())
	others := b.others(source.ID)
	target, spare := others[0], others[1]
	produces := func(want *drill.Member) { // of the nodes only one answers false: that one produces
		t.Helper()
		b.Eventually(10*time.Second, want.ID+" alone is not paused", func(ctx context.Context) error {
			for _, m := range b.Members {
				if paused, err := b.chainOf(m).Paused(ctx); err == nil && paused == (m == want) || err != nil && m == want {
					return fmt.Errorf("%s: paused %v, %w", m.ID, paused, err)
				}
			}
			return nil
		})
	}
	deletePod := func(m *drill.Member) {
		t.Helper()
		told := make(chan error, 1)
		go func() {
			for ; ; time.Sleep(delay / 20) {
				_, body, err := box.HTTP(t.Context(), http.MethodGet, m.API+"/healthz")
				if err != nil || body == "not ready: this manager is stopping\n" {
					told <- err
					return
				}
			}
		}()
		begun := time.Now()
		b.Stop(m)
		if took := time.Since(begun); took < delay {
			t.Errorf("%s stopped after %v", m.ID, took)
		}
		if err := <-told; err != nil {
			box.ErrorUnlessStalled(t, begun, "%s did not say that it stops: %v", m.ID, err)
		}
		b.startMember(m)
		b.answers(m, "/healthz", "ready\n")
	}
	produces(source)                           // 1
	deletePod(target)                          // 2, 3: with the new version
	b.order(source, "safely_pause_production") // 5; step 4 names the producer in a ConfigMap, which nothing needs here
	b.order(target, "safely_resume_production")
	produces(target)               // 6
	deletePod(source)              // 7
	deletePod(spare)               // 8
	b.order(target, "maintenance") // and back with the commands of its other variant
	b.order(source, "safely_resume_production")
	produces(source)
	b.CheckSlots(false)
}
