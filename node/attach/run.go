package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/chain"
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
	ChainID    string              // empty until the cluster is bound to a chain
	P2P        []string            // the p2p addresses of the other members' nodes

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

// Attach executes a plan. It calls createHome as the manager's user, while no manager runs in the home. The home may be
// complete from an earlier attach that failed: createHome must then bring it up to date.
func (s *Steps) Attach(ctx context.Context, p *Plan, createHome func() error) error {
	m := s.newAttach(p)
	m.writeConfig = createHome
	defer m.releaseData()
	_, err := m.check(ctx) // the question may have been open for hours
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return m.wrapFailure(ctx, err, "repeat the command")
	}
	err = m.act(ctx, preparationSteps...)
	if err == nil {
		err = m.awaitSwitch(ctx)
	}
	if err != nil {
		return m.rollBack(context.WithoutCancel(ctx), err)
	}
	return m.switchOrRollBack(context.WithoutCancel(ctx))
}

func (s *Steps) newAttach(p *Plan) *move {
	m := s.newMove(p.record, "attach")
	m.plan = p
	m.round = p.round()
	m.service = p.service
	m.oldWorking = true
	return m
}

// awaitSwitch returns when it is time to stop the old node. Only now can the checks compare that node with the cluster,
// so they run before the cluster yields, and once more after the wait for a gap between our windows.
func (m *move) awaitSwitch(ctx context.Context) error {
	r := m.r
	now, err := m.check(ctx)
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	if now.state.Members == 0 {
		return &Problem{"the manager has stopped answering", r.logHint()}
	}
	if len(now.old) == 0 { // an interrupted run has stopped it
		return ctx.Err()
	}
	isIdleFounder := m.plan != nil && r.Founded && !r.Relay && now.state.holder() == ""
	if m.oldSigns || isIdleFounder {
		m.Say("the cluster leaves production to nodeos, %s, until that process exits", processList(now.old))
		if err := m.yield(ctx, startTimeout); err != nil {
			return err
		}
	}
	if m.plan == nil {
		var head uint32 // without a producer API, one probe shows only whether the chain API answers
		isServing := m.probeOldNode(ctx, &head)
		if !isServing && head == 0 { // it is shutting down, and time is short
			return ctx.Err()
		}
	}
	if m.oldSigns {
		if err := m.awaitGap(ctx, m.round); err != nil {
			return err
		}
	}
	_, err = m.check(ctx)
	return cmp.Or(ctx.Err(), err)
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
	defer m.releaseData()
	m.acted.add(preparationSteps...)
	if r.Step != Preparing {
		m.acted.add(switchSteps...)
	}
	if err := m.startManager(context.WithoutCancel(ctx)); err != nil {
		return m.rollBack(context.WithoutCancel(ctx), err)
	}
	old, err := m.oldNodesWithoutOrphans(ctx)
	if err == nil {
		m.awaitNode(ctx, m.oldSigns && len(old) == 0, readyTimeout)
		err = m.awaitSwitch(ctx)
	}
	if err != nil {
		return m.wrapFailure(ctx, err, "repeat the command, or go back: roundtable detach")
	}
	return m.switchOrRollBack(context.WithoutCancel(ctx))
}

// switchOrRollBack moves production to the cluster, and rolls back on failure.
func (m *move) switchOrRollBack(ctx context.Context) error {
	err := m.act(ctx, switchSteps...)
	if _, final := errors.AsType[*noRollbackError](err); final {
		return m.wrapFailure(ctx, err, "see: roundtable status; then repeat the command, or go back: roundtable detach")
	} else if err != nil {
		return m.rollBack(ctx, err)
	}
	return nil
}

// rollBack undoes the actions of a failed attach. If it can, it keeps the home and the membership, so that the command
// can be repeated with the same join string.
func (m *move) rollBack(ctx context.Context, reason error) error {
	hint := "repeat the command to try again, or undo the rest: roundtable detach"
	switched := m.acted.among(switchSteps)
	if len(switched) > 0 {
		m.Say("attach failed, rolling back to the old node: %v", reason)
	} else {
		m.Say("attach failed before it stopped the old node: %v", reason)
	}
	state, _ := m.state(ctx)
	costsQuorum := state.Needed && !m.yielded && (!m.oldSigns || len(switched) == 0) // if the manager stops
	isForeign := m.wrongCluster && state.Members > 1
	leaves := (costsQuorum || isForeign) && state.holder() != m.r.Member
	if leaves {
		if err := m.leaveCluster(ctx); err != nil {
			return m.wrapFailure(ctx, errors.Join(reason, err), hint)
		}
		hint = "this join string is used up: before you try again, get a new one on another member: " +
			"roundtable members add " + m.r.Member
	}
	var err error
	switch {
	case len(switched) > 0:
		err = m.returnAfterFailure(ctx, state, switched)
	case m.acted[memberStep]:
		err = m.undo(ctx, memberStep)
	}
	if err == nil && leaves {
		err = m.undo(ctx, homeStep)
	}
	failure := &Stopped{errors.Join(reason, err), m.describeSigners(ctx), hint}
	if leaves {
		failure.Now += " " + m.r.Member + " has left the cluster."
	} else if state.Needed && err == nil {
		failure.Now += " " + m.r.Member + " is still a member, and the others have no quorum until you attach or detach it."
	}
	if p, ok := errors.AsType[*Problem](failure.Err); ok && p.Hint != "" {
		failure.Hint = p.Hint
		if leaves { // the problem's own hint may be to repeat the command
			failure.Hint += "; " + hint
		}
	}
	return failure
}

// returnAfterFailure starts the old node again. If that fails too, another member may still be able to produce.
func (m *move) returnAfterFailure(ctx context.Context, state State, switched []stepID) error {
	m.switchBegun = true
	err := m.checkOneTimeOptions(ctx)
	if err == nil && !m.mustYieldNow && state.holder() != "" {
		err = m.awaitGap(ctx, m.round)
	}
	if err == nil {
		err = m.undo(ctx, switched...)
	}
	if err == nil {
		return m.r.write(Preparing)
	}
	m.undone.add(switched...) // the action that failed is incomplete too
	return m.fallBack(ctx, fmt.Errorf("the rollback failed too: %w", err))
}
