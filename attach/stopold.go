package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/node/running"
)

// lingerTime is how long the old node's forks may outlive it before they are told to end.
const lingerTime = 5 * time.Second

// stopOld returns when no process of the old node is left, and nothing can start it again.
func (m *move) stopOld(ctx context.Context) error {
	r := m.r
	old, err := m.sweep(ctx)
	if err != nil {
		return err
	}
	if len(old) > 0 {
		r.OldSeen, r.Ending = m.Now(), old[0].Process()
	}
	if err := m.enter(Stopping); err != nil {
		return err
	}
	// The manager's node must not start before the stop command is over: that may take any nodeos for the old one.
	if release, err := m.host.reserve(r.Data); err != nil {
		m.Say("the manager's node may start before the stop command is over: %v", err)
	} else {
		defer release()
	}
	if err := r.setAside(); err != nil {
		return err
	}
	runs := len(old) > 0 || m.start != nil
	if runs {
		m.Say("stopping %s", r.Owner)
	}
	m.oldWorks = false
	e := &ending{move: m, began: m.Now(), stop: m.launch(ctx, func(ctx context.Context) error {
		return m.System.stop(ctx, r, runs)
	})}
	for _, n := range old {
		e.first = append(e.first, n.Process())
	}
	if err := m.until(ctx, endTime, "the old node's end", e.step); err != nil {
		defer e.stop.kill()
		if errors.Is(err, context.DeadlineExceeded) { // it can be neither replaced nor started
			err = &standstill{err}
		}
		return e.stop.explain(err)
	}
	if len(old) > 0 {
		m.Say("it has ended after %s", m.since(e.began).Round(time.Millisecond))
	}
	if m.start != nil {
		m.start.kill() // it may be about to start another one
		m.start = nil
	}
	m.settle(e.stop, m.grace(r.Owner.Stop != ""))
	return nil
}

// ending follows the old node from the start of its stop command.
type ending struct {
	*move
	stop     *job
	began    time.Time
	first    []running.Process // the processes at that time
	orphaned time.Time         // when they had all ended, and others were left
	signaled bool              // those others were told to end
	head     uint32
}

func (e *ending) step(ctx context.Context) (missing string, err error) {
	old, err := e.oldNodes()
	if err != nil {
		return "", err
	}
	alive := false
	for _, p := range e.first {
		if p.PID <= 0 {
			continue
		}
		is, err := e.host.Alive(p)
		if err != nil {
			return "", err
		}
		if alive = alive || is; is && !slices.ContainsFunc(old, func(n running.Node) bool { return n.PID == p.PID }) {
			old = append(old, running.Node{PID: p.PID})
		}
	}
	if len(old) == 0 {
		return "", nil
	}
	if (e.since(e.began) > obeyTime || e.stop.overFor(appearTime, e.Now())) && e.oldServes(ctx, &e.head) {
		return "", &Problem{
			fmt.Sprintf("%s did not stop the old node: it still works as %s", e.r.Owner, processList(old)),
			"check how it is stopped, and that no supervisor starts it again; then repeat the command",
		}
	}
	if !alive {
		e.endOrphans(old)
	}
	return processList(old) + " still uses the data", nil
}

// endOrphans sends SIGTERM to forks that have outlived the old node. No stop script knows of them.
func (e *ending) endOrphans(left []running.Node) {
	if e.orphaned = cmp.Or(e.orphaned, e.Now()); e.signaled || e.since(e.orphaned) < lingerTime {
		return
	}
	e.signaled = true
	e.terminateOlder(left, e.began)
}

// terminateOlder sends SIGTERM to the nodeos processes that began before a time, and returns how many there were.
func (m *move) terminateOlder(nodes []running.Node, before time.Time) (count int) {
	for _, n := range nodes {
		if n.PID > 0 && len(n.Args) > 0 && !n.Started.After(before) {
			count++
			m.Say("pid %d has outlived the old node: sending it SIGTERM", n.PID)
			if err := m.host.terminate(n.PID); err != nil {
				m.Say("that failed: %v", err)
			}
		}
	}
	return count
}

// sweep is oldNodes, but first ends the forks of an old node that an interrupted run has stopped. They would be taken
// for the node itself.
func (m *move) sweep(ctx context.Context) ([]running.Node, error) {
	old, err := m.oldNodes()
	if err != nil || len(old) == 0 || m.r.Ending.PID <= 0 {
		return old, err
	}
	if alive, err := m.host.Alive(m.r.Ending); alive || err != nil || m.terminateOlder(old, m.r.OldSeen) == 0 {
		return old, err
	}
	_ = m.until(ctx, lingerTime, "their end", func(context.Context) (string, error) { // the caller sees what is left
		old, err = m.oldNodes()
		return processList(old), err
	})
	return old, err
}
