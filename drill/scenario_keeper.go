package drill

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"roundtable/internal/proc"
	"roundtable/node/keeper"
)

// managerOf returns the PID of a keeper's manager, or pid itself if there is none: earlier releases and the baselines
// run as a single process.
func managerOf(pid int) int {
	list, _ := children(pid)
	for _, child := range list {
		if args, _ := proc.Default.Args(child); len(args) > 1 && args[1] == "manage" {
			return child
		}
	}
	return pid
}

// childProcessesOf returns the children of a member's keeper and manager, apart from the manager itself.
func childProcessesOf(m *Member) ([]int, error) {
	top := m.process.child.PID()
	manager := m.PID()
	list, err := children(top)
	if err != nil || manager == top {
		return list, err
	}
	more, err := children(manager)
	return append(slices.DeleteFunc(list, func(pid int) bool { return pid == manager }), more...), err
}

func (m *Member) crashManager(ctx context.Context) error {
	pid := m.PID()
	if pid == m.process.child.PID() {
		return fmt.Errorf("drill: %w: %s has no manager running under a keeper", ErrNoTarget, m.ID)
	}
	m.process.managerKills++
	return killPid(ctx, pid)
}

// recordRestarts records the managers that a member's keeper has replaced, so that a restart cannot hide a crash.
func (m *Member) recordRestarts() {
	p := m.process
	if p == nil || !p.running() {
		return
	}
	status, err := keeper.Inspect(m.Home)
	if err != nil { // there is no keeper, or it has not replaced a manager yet
		return
	}
	for _, e := range status.Exits[max(0, len(status.Exits)-(status.Restarts-p.restarts)):] {
		switch {
		case e.Signal == syscall.SIGKILL && p.managerKills > 0:
			p.managerKills--
		case e.Signal != 0 || e.Code == exitPanic:
			m.crashes = append(m.crashes, fmt.Sprintf("the manager of %s crashed: exit code %d, signal %d (see %s)",
				m.ID, e.Code, e.Signal, filepath.Join(m.Home, "manager.log")))
		default:
			m.replaced++
		}
	}
	p.restarts = status.Restarts
}

// exitPanic is the exit code of a Go program that has panicked.
const exitPanic = 2

const crashScenario = "crash-manager"

// crash kills the holder's manager. The event lasts until that member is fit again.
func (d *drill) crash(ctx context.Context) (Event, error) {
	m, err := d.holder(ctx)
	if err != nil {
		return Event{What: "crash"}, err
	}
	return d.runKeepingNodes(ctx, "crash of the manager of "+m.ID, func(ctx context.Context) error {
		if err := m.crashManager(ctx); err != nil {
			return err
		}
		return Poll(ctx, 100*time.Millisecond, func(ctx context.Context) error {
			o, err := d.overviewOf(ctx, m) // other members may still show the old manager's status
			return cmp.Or(err, o.checkHealthy(m, d.hasGaps()))
		})
	})
}

// reload runs roundtable reload for one member after another, without a pause.
func (d *drill) reload(ctx context.Context) (Event, error) {
	return d.runKeepingNodes(ctx, "reload of all managers", func(ctx context.Context) error {
		for _, m := range d.Members {
			before := m.PID()
			if out, err := exec.CommandContext(ctx, d.opts.Roundtable, "reload", "--home", m.Home).CombinedOutput(); err != nil {
				return fmt.Errorf("reload of %s: %w: %s", m.ID, err, out)
			}
			if m.PID() == before {
				return fmt.Errorf("the manager of %s was not replaced", m.ID)
			}
		}
		return nil
	})
}

// runKeepingNodes calls do, and fails if any node was restarted.
func (d *drill) runKeepingNodes(ctx context.Context, what string, do func(context.Context) error) (Event, error) {
	before, err := d.pids()
	if err != nil {
		return Event{What: what}, err
	}
	e := Event{What: what}
	e.From = d.recordLease(ctx, &e)
	e.At = time.Now()
	e.FirstSlot = slotAt(e.At)
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	if err := do(ctx); err != nil {
		return e, err
	}
	e.Took = time.Since(e.At)
	e.HealedAt = time.Now()
	after, err := d.pids()
	for i := range after {
		if after[i].node != before[i].node {
			return e, fmt.Errorf("the node of %s was restarted", d.Members[i].ID)
		}
	}
	return e, err
}

// writeRecoveryTimes prints how long crashed members took to become fit again.
func (r Report) writeRecoveryTimes(w io.Writer) {
	var took []int
	for _, e := range r.Events {
		if r.Scenario == crashScenario && e.Failure == "" {
			took = append(took, int(e.Took.Milliseconds()))
		}
	}
	if ms := distributionOf(took); len(took) > 0 {
		fmt.Fprintf(w, "%s: fit again with the same nodeos: p50 %d ms, max %d ms\n", r.Scenario, ms.P50, ms.Max)
	}
}
