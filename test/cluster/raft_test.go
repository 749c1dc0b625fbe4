package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// group requests the raft status of all members from one member, which must respond quickly even if others do not.
func (b *sandbox) group(ctx context.Context, m *drill.Member) (map[string]wire.RaftAll, error) {
	since := time.Now()
	list, err := m.APIClient().RaftAll(ctx)
	if err != nil {
		return nil, err
	}
	box.ErrorIfSlow(b.T, box.Since(since), 3*time.Second, "asking all members through "+m.ID)
	all, leaders := map[string]wire.RaftAll{}, map[uint64]string{}
	for _, r := range list {
		if (r.Error == "") != (r.Raft != nil) {
			b.T.Errorf("%s has both an answer and an error, or neither: %+v", r.Member, r)
		}
		all[r.Member] = r
		if r.Raft == nil || r.Raft.State != "leader" {
			continue
		}
		if other := leaders[r.Raft.Term]; other != "" {
			b.T.Errorf("%s and %s both say that they lead in term %d", other, r.Member, r.Raft.Term)
		}
		leaders[r.Raft.Term] = r.Member
	}
	if len(all) != len(b.Members) {
		return nil, fmt.Errorf("%s shows %d members", m.ID, len(all))
	}
	return all, nil
}

// agreed waits until all members report the same leader and term, with all votes, and returns them.
func (b *sandbox) agreed() (leader string, term uint64) {
	b.T.Helper()
	b.Eventually(30*time.Second, "one leader in everybody's eyes", func(ctx context.Context) error {
		leader = ""
		if _, err := b.Revive(); err != nil { // a member that had to exit
			return err
		}
		for _, m := range b.Members {
			all, err := b.group(ctx, m)
			if err != nil {
				return err
			}
			for id, r := range all {
				switch {
				case r.Raft == nil:
					return fmt.Errorf("%s of %s: %s", m.ID, id, r.Error)
				case leader == "":
					leader, term = r.Raft.Leader, r.Raft.Term
				}
				if r.Raft.Leader == "" || r.Raft.Leader != leader || r.Raft.Term != term || (r.Raft.State == "leader") != (id == leader) || votes(r.Raft) != len(b.Members) {
					return fmt.Errorf("%s of %s: %+v", m.ID, id, *r.Raft)
				}
			}
		}
		return nil
	})
	return leader, term
}

// votes counts the live voters according to a member.
func votes(r *wire.RaftStatus) (n int) {
	for _, p := range r.Peers {
		if p.Suffrage == "voter" && p.Alive {
			n++
		}
	}
	return n
}

// TestRaftTellsTheTruth requests the raft status of all members during an election, in a partition, and while a disk hangs.
func TestRaftTellsTheTruth(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{Wire: true})

	t.Run("partition", func(t *testing.T) {
		b := &sandbox{b.ForSubtest(t)}
		old, term := b.agreed()
		alone := b.Get(old)
		for _, m := range b.Members {
			if m != alone {
				box.Must(t, errors.Join(b.Cut(alone, m), b.Cut(m, alone)))
			}
		}
		other := b.Other(old)
		took := box.Eventually(t, 20*time.Second, "a new leader on the one side, none on the other", func(ctx context.Context) error {
			all, err := b.group(ctx, other)
			if err != nil {
				return err
			}
			for id, r := range all {
				if id != old && (r.Raft == nil || r.Raft.Leader == "" || r.Raft.Leader == old || r.Raft.Term <= term || votes(r.Raft) != 2) {
					return fmt.Errorf("%s: %+v", id, r)
				}
			}
			own, err := b.group(ctx, alone)
			if err != nil {
				return err
			}
			if r := own[old].Raft; r == nil || r.State == "leader" || r.Leader != "" || votes(r) != 1 {
				return fmt.Errorf("%s of itself: %+v", old, r)
			}
			return nil
		})
		t.Logf("told after %v", took.Round(time.Millisecond))
		box.Must(t, b.Heal())
		b.agreed()
	})

	t.Run("election", func(t *testing.T) {
		b := &sandbox{b.ForSubtest(t)}
		old, term := b.agreed()
		dead, other := b.Get(old), b.Other(old)
		box.Must(t, b.KillManager(dead))
		none, killed := 0, time.Now() // none counts responses without a leader
		took := box.Eventually(t, 20*time.Second, "a new leader", func(ctx context.Context) error {
			all, err := b.group(ctx, other)
			if err != nil {
				return err
			}
			if r := all[old]; r.Raft != nil {
				return fmt.Errorf("%s is dead and answers: %+v", old, r)
			}
			switch r := all[other.ID].Raft; {
			case r.Leader == "":
				none++
			case r.Leader == old && r.LastContactMs > 2000: // much longer than the election timeout
				box.ErrorUnlessStalled(t, killed, "%s is said to lead, %d ms after it was heard last", old, r.LastContactMs)
			}
			for id, r := range all {
				if id != old && r.Raft != nil && r.Raft.State == "leader" && r.Raft.Term > term {
					return nil
				}
			}
			return fmt.Errorf("nobody leads: %+v", all)
		})
		t.Logf("told after %v; %d answers before said that nobody leads", took.Round(time.Millisecond), none)
		box.Must(t, b.StartMember(dead))
		if _, now := b.agreed(); now <= term {
			t.Errorf("term %d after %d", now, term)
		}
	})

	t.Run("stalled disk", func(t *testing.T) {
		b := &sandbox{b.ForSubtest(t)}
		leader, _ := b.agreed()
		slow := b.Other(leader)
		box.Must(t, b.StallDisk(slow))
		took := box.Eventually(t, 20*time.Second, "the stalled disk is told", func(ctx context.Context) error {
			all, err := b.group(ctx, b.Get(leader))
			if err != nil {
				return err
			}
			for id, r := range all {
				if r.Raft == nil || r.Raft.Stalled != (id == slow.ID) {
					return fmt.Errorf("%s: %+v", id, r)
				}
			}
			return nil
		})
		t.Logf("told after %v", took.Round(time.Millisecond))
		box.Must(t, b.UnstallDisk(slow))
		b.agreed()
	})
	b.AwaitHealthy()
	b.CheckSlots(true)
}
