package node

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func TestAFailedNodeStartsOnceTheCauseHasPassed(t *testing.T) {
	for name, homeIsFull := range map[string]bool{"nodeos exits": false, "config.ini cannot be written": true} {
		t.Run(name, func(t *testing.T) {
			var passed atomic.Bool
			r := newRig(t, "exit254", func(c *Config) {
				c.Budget.Max = 200 * time.Millisecond
				c.Prepare = func(context.Context, Program) error {
					if homeIsFull && !passed.Load() {
						return fmt.Errorf("write config.ini: %w", syscall.ENOSPC)
					}
					return nil
				}
			})
			if st := r.until("failed", isState(StateFailed)); st.LastExit.External() != homeIsFull {
				t.Errorf("%s: got external %t, want %t", st.LastExit, !homeIsFull, homeIsFull)
			}
			setMode(t, r.dir, "ok")
			passed.Store(true)
			r.until("running", isState(StateRunning))
		})
	}
}

// On a full disk, nodeos exits with 0 and leaves an empty fork_db.dat, so no start ever calls the state dirty.
func TestALostForkDatabaseIsReplayed(t *testing.T) {
	r := newRig(t, "ok", nil)
	r.until("running", isState(StateRunning))
	setMode(t, r.dir, "torn")
	if err := r.Restart(t.Context()); err != nil || !r.Status().Replaying {
		t.Errorf("got error %v and the status %s, want a replay", err, r.Status())
	}
}

func TestRebuildsThatDoNotLastAreSpacedOut(t *testing.T) {
	var elapsed atomic.Int64
	r := newRig(t, "ok", func(c *Config) {
		c.Now = func() time.Time { return time.Now().Add(time.Duration(elapsed.Load())) }
		// As on a main net, each start outlasts the window of the crash budget.
		c.Prepare = func(context.Context, Program) error { elapsed.Add(int64(time.Hour)); return nil }
	})
	pid := 0
	for range 5 {
		pid = r.until("running", func(st Status) bool { return st.State == StateRunning && st.PID != pid }).PID
		r.Kill()
	}
	if st := r.until("failed", isState(StateFailed)); !strings.Contains(st.Reason, "after 4 rebuilds") || st.Next.IsZero() {
		t.Errorf("got %s, want a pause after 4 rebuilds", st)
	}
	for rebuilds, want := range map[int]time.Duration{3: 0, 4: time.Hour, 5: 2 * time.Hour, 50: 24 * time.Hour} {
		if got := (Budget{}).withDefaults().afterRebuilds(rebuilds, 30*time.Minute); got != want {
			t.Errorf("after %d rebuilds of 30 minutes: got a pause of %s, want %s", rebuilds, got, want)
		}
	}
}
