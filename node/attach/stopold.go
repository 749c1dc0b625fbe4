package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/internal/textutil"
	"roundtable/node/attach/running"
)

// orphanGracePeriod is how long the old node's child processes may outlive it before getting SIGTERM.
const orphanGracePeriod = 5 * time.Second

// stopOld stops the old node, waits for all its processes to exit, and keeps it from starting again.
func (m *move) stopOld(ctx context.Context) error {
	r := m.r
	old, err := m.oldNodesWithoutOrphans(ctx)
	if err != nil {
		return err
	}
	if len(old) > 0 {
		r.OldSeen, r.Ending = m.Now(), old[0].Process()
	}
	m.recordRestartPolicy(ctx)
	if len(old) == 0 && m.plan != nil && !m.switchBegun {
		err = errOldNodeStopped
	} else {
		err = m.recordStep(Stopping)
	}
	if err != nil && r.Step == Preparing {
		m.acted[oldNodeStep] = false // nothing has changed, so there is nothing to undo
	}
	if err != nil {
		return err
	}
	m.acted.add(switchSteps...) // the running manager may do the remaining steps by itself
	m.reserveData()
	defer m.releaseData()
	m.earlyTakeover = m.oldSigns && !m.lastResort && !m.undone[oldNodeStep]
	if err := r.installGuard(); err != nil {
		return err
	}
	isRunning := len(old) > 0 || m.start != nil
	if isRunning {
		m.Say("stopping %s", r.Owner)
	}
	m.oldWorking = false
	watched := m.watchableAPI(ctx)
	e := &oldNodeStop{move: m, api: watched, began: m.Now(), stop: m.launch(ctx, func(ctx context.Context) error {
		return m.System.stop(ctx, r, isRunning)
	})}
	for _, n := range old {
		e.initial = append(e.initial, n.Process())
	}
	if err := m.awaitExit(ctx, "the old node to exit", e.step); err != nil {
		defer e.stop.kill()
		if errors.Is(err, context.DeadlineExceeded) { // a node that will not exit cannot be replaced or restarted
			err = &noRollbackError{err}
		}
		return e.stop.annotate(err)
	}
	if len(old) > 0 {
		m.Say("the old node has ended after %s", textutil.FormatDuration(m.since(e.began)))
	}
	if m.start != nil {
		m.start.kill() // it may be about to start another nodeos
		m.start = nil
	}
	m.finishStop(e.stop, m.stopGracePeriod(r.Owner.Stop != ""))
	return nil
}

// recordRestartPolicy notes the policy that the stop will replace. The operator may have changed it since the plan.
func (m *move) recordRestartPolicy(ctx context.Context) {
	if m.r.Owner.Container == "" {
		return
	}
	current, _ := m.System.currentOwner(ctx, m.r) // the stop asks again, and reports an error
	m.r.Owner.Restart = current.Restart
}

// oldNodeStop monitors the old node while it is being stopped.
type oldNodeStop struct {
	*move
	stop       *job
	began      time.Time
	initial    []running.Process // the node's processes when the stop began
	orphanedAt time.Time         // when only their orphaned children were left
	signaled   bool              // the orphans were sent SIGTERM
	bypassed   bool              // the node was sent SIGTERM, because its unit did not pass that on
	head       uint32

	api         Endpoint  // closes when the node's main loop exits; zero if not watched
	apiClosedAt time.Time // when api began to refuse connections
	tookOver    bool
}

func (e *oldNodeStop) step(ctx context.Context) (missing string, err error) {
	old, err := e.oldNodes()
	if err != nil {
		return "", err
	}
	alive := false
	for _, p := range e.initial {
		if p.PID <= 0 {
			continue
		}
		isAlive, err := e.host.Alive(p)
		if err != nil {
			return "", err
		}
		alive = alive || isAlive
		if isAlive && !slices.ContainsFunc(old, func(n oldNode) bool { return n.PID == p.PID }) {
			old = append(old, oldNode{Node: running.Node{PID: p.PID}})
		}
	}
	if len(old) == 0 {
		return "", nil
	}
	e.bypassUnit(ctx, old)
	isOverdue := e.since(e.began) > stopTimeout || e.stop.finishedFor(appearTimeout, e.Now())
	if isOverdue {
		isServing := e.probeOldNode(ctx, &e.head)
		if isServing {
			return "", &Problem{
				fmt.Sprintf("%s did not stop the old node: it is still running as %s", e.r.Owner, processList(old)),
				"check how it is stopped, and that no supervisor restarts it; then repeat the command",
			}
		}
	}
	if err := e.takeOverEarly(ctx, old); err != nil {
		return "", err
	}
	if !alive {
		e.terminateOrphans(old)
	}
	return processList(old) + " is still using the data", nil
}

// bypassUnit sends SIGTERM to a node that is still serving while its unit stops. Depending on KillMode and ExecStop, the
// signal may have reached only a wrapper script, and the stop cannot be taken back.
func (e *oldNodeStop) bypassUnit(ctx context.Context, old []oldNode) {
	const delay = appearTimeout / 2
	if e.bypassed || e.since(e.began) < delay {
		return
	}
	target, _ := e.r.startTarget()
	wasRefused := e.stop.finished() && e.stop.err != nil
	if target.Owner.Unit == "" || wasRefused || !e.probeOldNode(ctx, &e.head) {
		return
	}
	e.bypassed = true
	e.terminateOlder(old, e.began, "has not been stopped by its unit")
}

// terminateOrphans sends SIGTERM to child processes that outlived the old node, because stop scripts miss them.
func (e *oldNodeStop) terminateOrphans(orphans []oldNode) {
	e.orphanedAt = cmp.Or(e.orphanedAt, e.Now())
	if e.signaled || e.since(e.orphanedAt) < orphanGracePeriod {
		return
	}
	e.signaled = true
	e.terminateOlder(orphans, e.began, outlivedNode)
}

const outlivedNode = "has outlived the old node"

// terminateOlder sends SIGTERM to the nodeos processes that started before the given time, and returns their count.
func (m *move) terminateOlder(nodes []oldNode, before time.Time, why string) (count int) {
	for _, n := range nodes {
		if n.PID > 0 && len(n.Args) > 0 && !n.Started.After(before) {
			count++
			m.Say("pid %d %s: sending it SIGTERM", n.PID, why)
			if err := m.host.terminate(n.PID); err != nil {
				m.Say("sending the signal failed: %v", err)
			}
		}
	}
	return count
}

// oldNodesWithoutOrphans is like oldNodes, but first terminates orphans. An interrupted run may have stopped the old
// node and left its child processes, which would be mistaken for the node itself.
func (m *move) oldNodesWithoutOrphans(ctx context.Context) ([]oldNode, error) {
	old, err := m.oldNodes()
	if err != nil || len(old) == 0 || m.r.Ending.PID <= 0 {
		return old, err
	}
	if alive, err := m.host.Alive(m.r.Ending); alive || err != nil || m.terminateOlder(old, m.r.OldSeen, outlivedNode) == 0 {
		return old, err
	}
	// The error is ignored, because the caller sees which processes remain.
	_ = m.pollUntil(ctx, orphanGracePeriod, "them to exit", func(context.Context) (string, error) {
		old, err = m.oldNodes()
		return processList(old), err
	})
	return old, err
}
