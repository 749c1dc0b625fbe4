package watchdog

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

func TestOnlyARestartThatTookPlaceCounts(t *testing.T) {
	t.Parallel()
	errNoLeader := errors.New("there is no leader")
	for name, tc := range map[string]struct {
		err       error       // of the first request
		outcome   fsm.Outcome // of its operation
		restarts  bool        // whether it restarts the node
		requests  int         // within an hour; the second one works
		restarted bool
	}{
		"it works":                       {outcome: fsm.Done, restarts: true, requests: 1, restarted: true},
		"the request is refused":         {err: errNoLeader, requests: 2, restarted: true},
		"it times out, but takes effect": {err: context.DeadlineExceeded, restarts: true, requests: 1, restarted: true},
		"it fails before the stop":       {outcome: fsm.Failed, requests: 2, restarted: true},
		"it fails at the health check":   {outcome: fsm.Failed, restarts: true, requests: 1, restarted: true},
		"an operator cancels it":         {outcome: fsm.Canceled, requests: 1},
		"it is waiting to stop the node": {outcome: fsm.Running, requests: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "b", "alice")
			requests := 0
			w.Restart = func(context.Context, string) (uint64, error) {
				requests++
				if requests > 1 || tc.restarts {
					w.up = w.now
				}
				if requests == 1 && tc.err != nil {
					return 0, tc.err
				}
				w.group.State.Index++
				o := fsm.Operation{ID: w.group.State.Index, Kind: fsm.KindRestart, Outcome: fsm.Done, Roll: &fsm.Roll{}}
				if requests == 1 {
					o.Outcome = tc.outcome
				}
				w.group.State.Operations = append(w.group.State.Operations, o)
				return o.ID, nil
			}
			w.pass(time.Hour, nil)
			if requests != tc.requests {
				t.Errorf("got %d requests, want %d", requests, tc.requests)
			}
			if got := w.Seen().Restarted; got != tc.restarted {
				t.Errorf("got restarted = %t in the report, want %t", got, tc.restarted)
			}
		})
	}
}

func TestRefusedRestartsBackOff(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "b", "alice")
	var minutes []int
	w.Restart = func(context.Context, string) (uint64, error) {
		minutes = append(minutes, int(w.now.Sub(start).Minutes()))
		return 0, errors.New("there is no leader")
	}
	w.pass(100*time.Minute, nil)
	if want := []int{1, 2, 4, 8, 16, 32, 62, 92}; !slices.Equal(minutes, want) {
		t.Errorf("got requests after %v minutes, want %v", minutes, want)
	}
	if w.Seen().Restarted {
		t.Error("the report says that the node was restarted")
	}
}

func TestARefusedHandoffIsRepeatedSoon(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "a", "alice")
	w.view.DB = nodeapi.DBSize{Size: 1 << 30, Free: 128 << 20}
	var seconds []int
	w.Handoff = func(context.Context, string, string, string) (uint64, error) {
		seconds = append(seconds, int(w.now.Sub(start).Seconds()))
		if len(seconds) == 1 {
			return 0, errors.New("another operation is running")
		}
		return 1, nil
	}
	for ; w.now.Sub(start) < 5*time.Minute; w.now = w.now.Add(spaceInterval) {
		w.watchSpace(t.Context())
	}
	if want := []int{0, 15}; !slices.Equal(seconds, want) {
		t.Errorf("got requests after %v s, want %v", seconds, want)
	}
}
