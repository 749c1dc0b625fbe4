package operations

import (
	"context"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/logkey"
)

// forkFollower brings a hard fork to the members that its operation did not include, mostly because they joined during
// the wait. It runs only while this member leads. A member that was included but missed the block is left to
// wrongVersionController, since the state already says what it should run.
type forkFollower struct {
	*Coordinator
}

func (*forkFollower) Name() string { return "hard fork" }

// Reconcile starts at most one upgrade.
func (c *forkFollower) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	p := newPlanView(c.currentInput(s, fsm.Operation{}))
	roll := p.repeatedFork()
	if roll == nil {
		roll = p.catchUpUpgrade()
	}
	if roll == nil || c.clockOff() {
		return time.Second, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := c.startRolling(ctx, fsm.StartOperation{Name: fsm.KindUpgrade, Roll: roll}, RequestOptions{})
	if !control.OnlyRefusals(err) {
		c.log.Info("upgrading members that a hard fork did not include", "version", roll.Upgrade.Tag, logkey.Err, err)
	}
	return time.Second, err
}

// lastUpgrade returns the newest upgrade in the list of operations.
func lastUpgrade(s *fsm.State) (last fsm.Operation) {
	for _, o := range s.Operations {
		if o.Kind == fsm.KindUpgrade {
			last = o
		}
	}
	return last
}

// repeatedFork returns a hard fork for the present members, if the last one has lost all of its own while it waited.
func (p *planView) repeatedFork() *fsm.Roll {
	o := lastUpgrade(p.state)
	if !fsm.IsHardFork(o) || o.Outcome != fsm.Failed || o.Steps[len(o.Steps)-1].Name != fsm.StepTrigger {
		return nil
	}
	head := p.bestHeadNum()
	if head == 0 || head+minForkLeadBlocks >= o.Roll.Upgrade.AtBlock {
		return nil
	}
	joinedSince := func(id string) bool { return p.alive(id) && p.state.Members[id].Joined > o.Started }
	if !slices.ContainsFunc(newcomers(p.state, o), joinedSince) {
		return nil
	}
	return &fsm.Roll{Members: restartableMembers(p.state, p.peers), Limit: o.Roll.Limit, Upgrade: o.Roll.Upgrade}
}

// catchUpUpgrade returns an ordinary upgrade of one member to the version of the hard fork that the others have passed.
func (p *planView) catchUpUpgrade() *fsm.Roll {
	fork, ok := fsm.HardForkPassed(p.state.KnownOperations())
	if !ok || fork.Outcome == fsm.Running || p.millis()-fork.Ended > fsm.MaxWait {
		return nil
	}
	if !listsAllSince(p.state, fork.Ended) { // an attempt that was canceled or did harm may have been forgotten
		return nil
	}
	if p.state.Cluster.Maintenance || disrupted(p.state) || lastUpgrade(p.state).Outcome == fsm.Running {
		return nil
	}
	u := fork.Roll.Upgrade
	for _, id := range p.state.MemberIDs() {
		if !fsm.LeftBehindByHardFork(p.state, fork, id) || p.state.Homes[id].Tag == u.Tag {
			continue
		}
		if p.state.Members[id].Maintenance || !p.mayCatchUp(fork, id) || p.rollBlocker([]string{id}) != "" {
			continue
		}
		return &fsm.Roll{Members: []string{id}, Limit: fork.Roll.Limit, Upgrade: &fsm.Upgrade{Tag: u.Tag, SHA256: u.SHA256}}
	}
	return nil
}

// listsAllSince reports whether the state's list still has every operation that began after a time. The list drops its
// oldest finished operation first.
func listsAllSince(s *fsm.State, at int64) bool {
	return slices.ContainsFunc(s.Operations, func(o fsm.Operation) bool { return o.Outcome != fsm.Running && o.Started <= at })
}

// maxCatchUpTries spreads the attempts over half an hour. After that, the alert about different versions remains.
const maxCatchUpTries = 6

// mayCatchUp reports whether a member's upgrade after a hard fork may be tried now. A failed attempt is repeated after a
// pause, unless an operator has stepped in, or the version itself has failed on that node.
func (p *planView) mayCatchUp(fork fsm.Operation, id string) bool {
	tries := 0
	var ended int64
	for _, o := range p.state.KnownOperations() {
		if o.ID <= fork.ID || o.Kind != fsm.KindUpgrade || !slices.Contains(o.Roll.Members, id) {
			continue
		}
		rolledBack := slices.Contains(o.Roll.Undone, id) && !o.ChangeFailedBy(fsm.CauseGivenUp)
		if o.Outcome == fsm.Canceled || o.Outcome == fsm.Done || o.Crashed() || rolledBack {
			return false
		}
		tries++
		ended = o.Ended
	}
	if tries == 0 || tries >= maxCatchUpTries {
		return tries == 0
	}
	return p.at.Sub(time.UnixMilli(ended)) >= backoff.Delay(wrongVersionRetryDelay, maxWrongVersionRetryDelay, tries-1)
}
