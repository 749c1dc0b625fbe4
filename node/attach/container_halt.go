package attach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"roundtable/internal/clock"
	"roundtable/node/attach/running"
)

// An engine's stop signals only the container's first process, which may be a script that ignores the signal, or exits
// and takes nodeos with it. The engine also kills the container after a time limit, even if its client is gone by then.
// A killed nodeos leaves a dirty database. So nodeos gets SIGTERM from here, and the engine acts only after its exit.

// haltContainer stops a container, if it is active. It leaves nothing pending in the engine when ctx ends.
func (s *System) haltContainer(ctx context.Context, r *Record, o Owner) error {
	var signaledAt time.Time
	for {
		if err := s.endContainedNodes(ctx, r); err != nil {
			return err
		}
		c, err := s.inspectContainer(ctx, o.Engine, o.Container)
		if err != nil || !c.isActive() {
			return err
		}
		nodes, err := s.unmanagedNodes(r)
		isOverdue := !signaledAt.IsZero() && time.Since(signaledAt) > orphanGracePeriod
		switch {
		case err != nil:
			return err
		case len(nodes) > 0: // a new one, or one that cannot be inspected and may be in the container
		case isOverdue, c.State.Status == "restarting":
			_, err := s.Run(ctx, o.Engine, "stop", "-t", "0", o.Container)
			return err
		case signaledAt.IsZero():
			signaledAt = time.Now()
			_, _ = s.Run(ctx, o.Engine, "kill", "--signal", "TERM", o.Container) // it fails if the container has just ended
		}
		if err := clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// endContainedNodes sends SIGTERM to each nodeos that uses the data from a container, and waits until none is left.
func (s *System) endContainedNodes(ctx context.Context, r *Record) error {
	var signaled []int
	for {
		nodes, err := s.unmanagedNodes(r)
		if err != nil {
			return err
		}
		nodes = slices.DeleteFunc(nodes, func(n running.Node) bool { return n.Container == "" && !slices.Contains(signaled, n.PID) })
		if len(nodes) == 0 {
			return nil
		}
		for _, n := range nodes {
			if slices.Contains(signaled, n.PID) {
				continue
			}
			signaled = append(signaled, n.PID)
			if err := s.machine().terminate(n.PID); err != nil && !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("send SIGTERM to nodeos, pid %d: %w", n.PID, err)
			}
		}
		if err := clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

func (s *System) unmanagedNodes(r *Record) ([]running.Node, error) {
	nodes, err := s.machine().Using(r.Data)
	return slices.DeleteFunc(nodes, func(n running.Node) bool { return n.Managed }), err
}
