package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/api/client"
	apiwire "roundtable/api/wire"
)

// system is the subject of a drill: Roundtable, or a baseline to compare it with. The sandbox provides the same
// folders, nodes, networks, clocks and faults for all.
type system interface {
	// name is used in reports.
	name() string
	// writeConfig writes whatever the member's process reads at startup.
	writeConfig(s *Sandbox, m *Member, keyFile string) error
	// command returns the command that runs a member, including its node.
	command(s *Sandbox, m *Member) (program string, args []string)
	// currentView returns the members' current status.
	currentView(ctx context.Context, s *Sandbox) (View, error)
	// settled returns nil if the cluster is healthy: all members are alive, one is producing, and its blocks arrive.
	settled(ctx context.Context, s *Sandbox) error
	// handoff moves production to a member as an operator would, and waits until that is done. via is the member
	// that receives the request.
	handoff(ctx context.Context, s *Sandbox, via *Member, to string) error
}

// View is what a drill needs to know about a running system.
type View struct {
	Holder  string            // the producing member; "" if there is none, or two claim to be
	Leader  string            // the raft leader, if there is one
	Heads   map[string]uint64 // slot of each live member's head block
	HeadNum uint32            // the highest head of any member

	reserve apiwire.Reserve // the holder's reserve; zero if unknown
}

func (s *Sandbox) currentView(ctx context.Context) (View, error) { return s.system.currentView(ctx, s) }

// checkLease returns an error unless the cluster uses the configured kind of lease.
func (s *Sandbox) checkLease(ctx context.Context) error {
	if s.system != (roundtableSystem{}) || s.outside != nil {
		return nil
	}
	v, err := s.currentView(ctx)
	if err == nil && v.reserve.Fixed != s.opts.FixedLease {
		err = fmt.Errorf("drill: the cluster has the wrong kind of lease: %s", v.reserve.Reason)
	}
	return err
}

type roundtableSystem struct{}

func (roundtableSystem) name() string { return "roundtable" }

func (roundtableSystem) command(s *Sandbox, m *Member) (string, []string) {
	return cmp.Or(m.Program, s.opts.Roundtable), []string{"run", "--home", m.Home}
}

func (roundtableSystem) currentView(ctx context.Context, s *Sandbox) (View, error) {
	o, err := s.Overview(ctx)
	if err != nil {
		return View{}, err
	}
	v := View{Holder: o.Holder(), Leader: o.Leader, Heads: map[string]uint64{}}
	if o.Lease.Reserve != nil {
		v.reserve = *o.Lease.Reserve
	}
	for _, m := range o.Members {
		if m.Alive {
			v.Heads[m.ID] = uint64(m.Head.Slot)
			v.HeadNum = max(v.HeadNum, m.Head.Num)
		}
	}
	return v, nil
}

// settled checks each member's view of all members, because a view may predate a member's restart.
func (roundtableSystem) settled(ctx context.Context, s *Sandbox) error {
	if s.outside != nil && !slices.Contains(s.Members, s.outside.Member) {
		return s.checkOutsideProduces(ctx)
	}
	var o Overview
	for _, m := range s.Members {
		own, err := s.overviewOf(ctx, m)
		if err != nil {
			return err
		}
		switch {
		case own.Holder() == "":
			return fmt.Errorf("%s does not know who holds the lease", m.ID)
		case o.Member != "" && own.Holder() != o.Holder():
			return fmt.Errorf("%s reports %s as the holder, but %s reports %s", m.ID, own.Holder(), o.Member, o.Holder())
		case len(own.Operations) > 0:
			return errors.New("an operation is running")
		}
		for _, p := range s.Members {
			if err := own.checkHealthy(p, s.hasGaps()); err != nil {
				return fmt.Errorf("%w, as %s reports", err, m.ID)
			}
		}
		for _, w := range s.witnesses {
			if v, _ := own.member(w.ID); !v.Alive {
				return fmt.Errorf("%s does not see the witness %s", m.ID, w.ID)
			}
		}
		for _, r := range s.Readers { // need not be fit: a reader may have stopped its node on purpose
			if v, _ := own.member(r.ID); r.Running() && !v.Alive {
				return fmt.Errorf("%s does not see the reader %s", m.ID, r.ID)
			}
		}
		o = own
	}
	for _, w := range s.witnesses {
		if own, err := s.overviewOf(ctx, w); err != nil || own.Holder() != o.Holder() {
			return errors.Join(err, fmt.Errorf("%s does not know that %s holds the lease", w.ID, o.Holder()))
		}
	}
	return s.checkAllVote(ctx, o.Member)
}

// checkHealthy returns nil if a member is fit and has the newest blocks. gapped means that some slots are not ours;
// the age of the head is then ignored.
func (o Overview) checkHealthy(m *Member, gapped bool) error {
	now := slotAt(time.Now())
	v, ok := o.member(m.ID)
	switch {
	case !ok:
		return fmt.Errorf("%s has not joined", m.ID)
	case !v.Alive || !v.Fit:
		return fmt.Errorf("%s is not fit: %s", m.ID, v.Reason)
	case v.Head.Num < 2:
		return fmt.Errorf("%s has only the genesis block", m.ID)
	case uint64(v.Head.Slot)+3 < now && !gapped:
		return fmt.Errorf("the head of %s is at slot %d, but the current slot is %d", m.ID, v.Head.Slot, now)
	}
	return nil
}

// checkAllVote returns nil if every member is a raft voter. Until then, the cluster cannot survive the loss of a
// member.
func (s *Sandbox) checkAllVote(ctx context.Context, via string) error {
	m, err := s.Member(via)
	if err != nil {
		return err
	}
	raft, err := m.APIClient().Raft(ctx)
	if err != nil {
		return err
	}
	voters := 0
	for _, p := range raft.Peers {
		if p.Suffrage == "voter" && !slices.ContainsFunc(s.Readers, func(r *Member) bool { return r.ID == p.ID }) {
			voters++
		}
	}
	if voters < len(s.voters()) {
		return fmt.Errorf("only %d of %d members are voters", voters, len(s.voters()))
	}
	return nil
}

func (roundtableSystem) handoff(ctx context.Context, _ *Sandbox, via *Member, to string) error {
	_, err := operate(ctx, via, func(ctx context.Context, c *client.Client) (apiwire.Started, error) {
		return c.Handoff(ctx, apiwire.HandoffRequest{To: to, When: "safe"})
	})
	return err
}
