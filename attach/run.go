package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"roundtable/chain"
	"roundtable/internal/antelope/nodeargs"
)

// State is the cluster's state as reported by this member's manager.
type State struct {
	Members int    // total count
	Voter   bool   // this member is a raft voter
	Node    string // the state of this member's node
	Fit     string // a member that could produce now, if any
	Ready   bool   // this member's node could produce now
	Reason  string // why it is not ready
	Round

	Finalizers map[string][]string // the public BLS keys of the other members, by member
	Needed     bool                // the other members have no quorum without this one
	APIs       []string            // the URLs of the other members
	NodeAPI    Endpoint            // the API of this member's node
	Lease      *Lease              // nil if not reported

	VotesOutside bool // one of our on-chain finalizer keys is not held by any member
}

// Lease is the cluster's signing lease.
type Lease struct {
	Holder  string     // the member that may sign now, if any
	Fit     bool       // the holder's node is fit to produce
	Yielded chain.Slot // the first slot yielded to a node outside the cluster; 0 if not yielded
	Signed  chain.Slot // the newest slot that a member was seen to sign, or 0
}

// holder returns the member that may sign now and is not yielding, or "".
func (s State) holder() string {
	if s.Lease == nil || s.Lease.Yielded != 0 {
		return ""
	}
	return s.Lease.Holder
}

// Cluster is the interface to this member's manager.
type Cluster interface {
	State(ctx context.Context) (State, error)
	Yield(ctx context.Context, reason string) (next string, err error) // next is the start of our next window, if known
	TakeOver(ctx context.Context) error
	HandOver(ctx context.Context) error // moves production to another member
	Remove(ctx context.Context) error   // removes this member from the cluster
}

// Steps executes or reverts a plan. Canceling the context aborts a run only if neither the old node nor the cluster has
// been changed yet. After that the run finishes, because stopping halfway would leave neither of them signing.
type Steps struct {
	System  *System
	Cluster Cluster
	Say     func(format string, args ...any) // prints a progress message
	Now     func() time.Time

	// NoSigner asserts that no member signs or will sign. Use it when this host cannot ask the cluster to yield.
	NoSigner bool
	// AllowOneStart lets the old node start even though an option such as --delete-all-blocks may take effect again.
	AllowOneStart bool
}

// Stopped is the error for a failed step. Its Now field says whether the old node or the cluster can now sign.
type Stopped struct {
	Err       error
	Now, Hint string
}

// Error returns Err followed by Now.
func (e *Stopped) Error() string { return e.Err.Error() + "\n" + e.Now }

// Unwrap returns Err.
func (e *Stopped) Unwrap() error { return e.Err }

// Template names the file in the home that holds the old config.ini's settings.
const Template = "nodeos.ini"

// Attach executes a plan. Unless the home is already complete, it calls createHome as the manager's user.
func (s *Steps) Attach(ctx context.Context, p *Plan, createHome func() error) error {
	m := s.newMove(p.record, "attach")
	m.round, m.service, m.oldWorking = p.round(), p.service, true
	if err := p.begin(); err != nil {
		return m.wrapFailure(ctx, err, "repeat the command")
	}
	if err := m.prepare(ctx, p, createHome); err != nil {
		return m.rollBack(context.WithoutCancel(ctx), err)
	}
	return m.toClusterOrRollBack(context.WithoutCancel(ctx))
}

func (p *Plan) begin() error {
	r := p.record
	r.Relayed = p.Public != ""
	r.PausedByArgument = startsPaused(nodeargs.Parse(p.Node.Args).Settings())
	if err := r.makeHome(); err != nil {
		return err
	}
	return r.write(Preparing)
}

// prepare runs all steps that leave the old node running, and returns when it is time to stop that node.
func (m *move) prepare(ctx context.Context, p *Plan, createHome func() error) error {
	r := m.r
	if len(r.OneStart) > 0 {
		r.OneStartInFiles = m.System.findOneTimeOptions(ctx, r).names()
	}
	if err := r.Manager.asUser(func() error {
		if err := p.writeFiles(); err != nil || r.hasHome() {
			return err
		}
		return createHome()
	}); err != nil {
		return err
	}
	// Not interruptible: a rollback must first ask the manager whether the other members need its vote.
	if err := m.startManager(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	var state State
	if err := m.pollUntil(ctx, startTimeout, "the member's raft vote", func(ctx context.Context) (_ string, err error) {
		state, err = m.state(ctx)
		if err == nil && !state.Voter {
			return "it is not a voter yet", nil
		}
		return "", err
	}); err != nil {
		return err
	}
	if err := p.verify(state); err != nil {
		return err
	}
	if r.Produced || r.Founded && !r.Relay && state.holder() == "" {
		m.Say("the cluster leaves production to nodeos, pid %d, until that process exits", r.PID)
		if err := m.yield(ctx, startTimeout); err != nil {
			return err
		}
	}
	if r.Produced {
		if err := m.awaitGap(ctx, m.round); err != nil {
			return err
		}
	}
	return cmp.Or(ctx.Err(), p.recheck(context.WithoutCancel(ctx)))
}

// hasHome reports whether the home is complete, so that a manager can run in it.
func (r *Record) hasHome() bool {
	_, err := os.Stat(filepath.Join(r.Home, "config.toml"))
	return !errors.Is(err, os.ErrNotExist)
}

// Resume finishes an attach that was interrupted after it began to stop the old node. It also reverts a detach that was
// interrupted before the member left the cluster.
func (s *Steps) Resume(ctx context.Context, r *Record) error {
	switch {
	case r.Step == Attached:
		return &Problem{
			r.Home + " is already attached",
			"see: roundtable status; to undo it: roundtable detach; for another chain's node: roundtable attach --instance NAME",
		}
	case r.Others, !r.installed(), r.Step == Returned, r.Step == Kept, r.Step == Detached:
		return &Problem{r.Home + " is being detached", "finish that first: roundtable detach"}
	}
	if err := s.System.validateRecord(ctx, r); err != nil {
		return err
	}
	m := s.newMove(r, "attach")
	if err := m.startManager(context.WithoutCancel(ctx)); err != nil {
		return m.rollBack(context.WithoutCancel(ctx), err)
	}
	if m.oldSigns {
		if err := m.checkSinceInterruption(ctx); err != nil {
			return m.wrapFailure(ctx, err, "repeat the command, or go back: roundtable detach")
		}
	}
	return m.toClusterOrRollBack(context.WithoutCancel(ctx))
}

// checkSinceInterruption finds out who has produced since the interrupted run: the old node, the cluster, or a
// third node.
func (m *move) checkSinceInterruption(ctx context.Context) error {
	old, err := m.oldNodesWithoutOrphans(ctx)
	if err != nil {
		return err
	}
	state := m.awaitNode(ctx, len(old) == 0, readyTimeout)
	if len(old) == 0 {
		known, err := m.checkOtherProducer(ctx, state)
		if err = cmp.Or(err, ctx.Err()); err == nil && !known && state.Node != "failed" {
			return &Problem{
				"cannot tell whether another node has taken over production in the meantime: " + state.Reason,
				"if none has, run: roundtable takeover; then repeat the command",
			}
		}
		return err
	}
	if err := m.yield(ctx, startTimeout); err != nil {
		return err
	}
	if m.oldNodeServing(ctx, new(uint32)) { // otherwise it is shutting down, and time is short
		return m.awaitGap(ctx, m.round)
	}
	return nil
}

// toClusterOrRollBack moves production to the cluster, and rolls back on failure.
func (m *move) toClusterOrRollBack(ctx context.Context) error {
	err := m.toCluster(ctx, false)
	if _, final := errors.AsType[*noRollbackError](err); final {
		return m.wrapFailure(ctx, err, "see: roundtable status; then repeat the command, or go back: roundtable detach")
	} else if err != nil {
		return m.rollBack(ctx, err)
	}
	return nil
}

// rollBack undoes a failed attach. It keeps the home, so that the command can be repeated.
func (m *move) rollBack(ctx context.Context, reason error) error {
	hint := "repeat the command to try again, or undo the rest: roundtable detach"
	m.Say("attach failed, rolling back to the old node: %v", reason)
	state, _ := m.state(ctx)
	leaves := state.Needed && !m.yielded && (!m.oldSigns || m.oldNodeUntouched())
	if leaves { // stopping the manager would cost the others their quorum
		if err := m.leaveCluster(ctx); err != nil {
			return m.wrapFailure(ctx, errors.Join(reason, err), hint)
		}
		hint = "to try again, get a new join string: roundtable members add " + m.r.Member
	}
	var err error
	if m.oldNodeUntouched() {
		err = m.stopManager(ctx)
	} else {
		err = m.returnAfterFailure(ctx, state)
	}
	if err == nil && leaves {
		_, err = m.cleanUp(ctx, Detached)
	}
	return m.wrapFailure(ctx, errors.Join(reason, err), hint)
}

// returnAfterFailure starts the old node again. If that fails too, another member may still be able to produce.
func (m *move) returnAfterFailure(ctx context.Context, state State) error {
	m.switchBegun = true
	err := m.checkOneTimeOptions(ctx)
	if err == nil && !m.mustYieldNow && state.holder() != "" {
		err = m.awaitGap(ctx, m.round)
	}
	if err == nil {
		err = m.switchToOld(ctx)
	}
	if err == nil {
		return m.r.write(Preparing)
	}
	return m.fallBack(ctx, fmt.Errorf("the rollback failed too: %w", err))
}
