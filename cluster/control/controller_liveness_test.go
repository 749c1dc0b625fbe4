package control

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

// hangingController is a controller that hangs in its second run until it is released.
type hangingController struct {
	turns int
	free  chan struct{}
}

func (*hangingController) Name() string { return "stuck" }

func (s *hangingController) Reconcile(context.Context, *fsm.State) (time.Duration, error) {
	if s.turns++; s.turns == 2 {
		<-s.free
	}
	return 0, nil
}

func TestHungControllerIsDetected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestManager(t, Config{Record: fsm.Member{ID: "m1"}, Cluster: newGroup(fsm.New(), nil)})
		ctx, cancel := context.WithCancel(t.Context())
		s, ended := &hangingController{free: make(chan struct{})}, make(chan struct{})
		go func() {
			defer close(ended)
			m.Loop(ctx, s)
		}()
		time.Sleep(resync / 2)
		if name, silent := m.StalestController(); name != "stuck" || silent > resync {
			t.Errorf("after its first turn: %q has been silent for %v", name, silent)
		}
		time.Sleep(time.Minute)
		if name, silent := m.StalestController(); name != "stuck" || silent < 50*time.Second {
			t.Errorf("it hangs for a minute: %q has been silent for %v", name, silent)
		}
		close(s.free)
		time.Sleep(time.Minute)
		if name, silent := m.StalestController(); name != "stuck" || silent > resync {
			t.Errorf("it goes on: %q has been silent for %v", name, silent)
		}
		cancel()
		<-ended
		time.Sleep(time.Minute)
		if name, _ := m.StalestController(); name != "" {
			t.Errorf("%q is still waited for after its end", name)
		}
	})
}

func TestOneOfTwoControllersWithOneNameHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestManager(t, Config{Record: fsm.Member{ID: "m1"}, Cluster: newGroup(fsm.New(), nil)})
		ctx, cancel := context.WithCancel(t.Context())
		nodeHangs, well := &hangingController{free: make(chan struct{})}, &hangingController{free: make(chan struct{})}
		close(well.free)
		var running sync.WaitGroup
		running.Go(func() { m.Loop(ctx, nodeHangs) })
		running.Go(func() { m.Loop(ctx, well) })
		time.Sleep(time.Minute)
		if _, silent := m.StalestController(); silent < 50*time.Second {
			t.Errorf("one hangs for a minute: the slowest has been silent for %v", silent)
		}
		close(nodeHangs.free)
		cancel()
		running.Wait()
	})
}

// hourlyController asks to run again in an hour.
type hourlyController struct{}

func (hourlyController) Name() string { return "hourly" }

func (hourlyController) Reconcile(context.Context, *fsm.State) (time.Duration, error) {
	return time.Hour, nil
}

// Without a leader, no change of the state ends such a wait.
func TestALongWaitIsNoHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestManager(t, Config{Record: fsm.Member{ID: "m1"}, Cluster: newGroup(fsm.New(), nil)})
		go m.Loop(t.Context(), hourlyController{})
		time.Sleep(time.Minute)
		if name, silent := m.StalestController(); silent > resync {
			t.Errorf("got %v of silence from %q, want at most %v", silent, name, resync)
		}
	})
}
