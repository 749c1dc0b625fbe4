package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// TestVirtualRemoveSelf: a member that is asked to remove itself reports success, although the removal closes its streams.
func TestVirtualRemoveSelf(t *testing.T) {
	for _, leader := range []string{"m1", "m2"} {
		virtual(t, 3, func(w *world) error {
			if err := errors.Join(w.makeLeader(leader), w.remove("m2", "m2")); err != nil {
				return err
			}
			if s, _ := w.members[w.leader()].View(); s.Banned["m2"] == 0 {
				return errors.New("m2 is not removed")
			}
			return nil
		})
	}
}

// TestVirtualRemoveAfterHandoff: the removal of the former holder waits for the end of its handoff, but not forever.
func TestVirtualRemoveAfterHandoff(t *testing.T) {
	for _, c := range []struct {
		verify time.Duration
		want   error
	}{{time.Second, nil}, {time.Minute, fsm.ErrBusy}} {
		virtual(t, 3, func(w *world) error {
			if err := w.makeLeader("m2"); err != nil {
				return err
			}
			handoff, err := w.transfer("m1", "m2")
			if err != nil {
				return err
			}
			leader := w.members["m2"]
			finish := time.AfterFunc(c.verify, func() {
				if _, err := leader.Propose(context.Background(), fsm.FinishOperation{ID: handoff, Step: fsm.StepStart, Outcome: fsm.Failed, Reason: "test"}, ""); err != nil {
					t.Error(err)
				}
			})
			defer finish.Stop()
			err = w.remove("m3", "m1")
			if s, _ := leader.View(); !errors.Is(err, c.want) || (s.Banned["m1"] != 0) != (c.want == nil) {
				return fmt.Errorf("a handoff that ends after %s: error %w, bans %v", c.verify, err, s.Banned)
			}
			return nil
		})
	}
}

// transfer registers all members and runs a handoff up to the transfer of the lease. It returns the operation's id.
func (w *world) transfer(from, to string) (handoff uint64, err error) {
	incarnation := func(id string) string { return strings.Repeat(id[1:], 32) }
	propose := func(by string, c fsm.Command) (index uint64) {
		if err == nil {
			index, err = w.members[by].Propose(context.Background(), c, "")
		}
		return index
	}
	for id := range w.members {
		propose(id, fsm.PutMember{Member: fsm.Member{ID: id, Incarnation: incarnation(id), EntryVersion: fsm.EntryVersion}})
	}
	leader, deadline := w.leader(), time.Now().Add(time.Hour).UnixMilli()
	propose(leader, fsm.Grant{Epoch: 1, Holder: from, Incarnation: incarnation(from), First: 1, Last: 2})
	handoff = propose(leader, fsm.StartOperation{Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: to, When: "now"}, Deadline: deadline})
	propose(leader, fsm.AdvanceOperation{ID: handoff, From: fsm.StepValidate, To: fsm.StepAwait, Assignee: from, Deadline: deadline})
	propose(from, fsm.AdvanceOperation{ID: handoff, From: fsm.StepAwait, To: fsm.StepStop, Assignee: from, Deadline: deadline})
	propose(from, fsm.Transfer{Epoch: 1, Incarnation: incarnation(from), Signed: 1, To: to, ToIncarnation: incarnation(to), Last: 3, Operation: handoff, Deadline: deadline})
	return handoff, err
}

// TestVirtualReplacedLeader: a member catches up through the part of the log in which the current leader was removed.
func TestVirtualReplacedLeader(t *testing.T) {
	virtual(t, 3, func(w *world) error {
		if err := errors.Join(w.makeLeader("m1"), w.remove("m1", "m2"), w.crash("m2")); err != nil {
			return err
		}
		for i := range 200 { // several append requests
			if err := w.propose("m1", fmt.Sprint(i)); err != nil {
				return err
			}
		}
		invite := fsm.Invite{ID: "i1", Member: "m2", Hash: strings.Repeat("0", 64), Expires: time.Now().Add(time.Hour).UnixMilli()}
		for _, cmd := range []fsm.Command{fsm.PutInvite{Invite: invite}, fsm.UseInvite{ID: "i1", Hash: invite.Hash, Member: "m2"}} {
			if _, err := w.members["m1"].Propose(context.Background(), cmd, ""); err != nil {
				return err
			}
		}
		if err := w.reopenWithoutLog("m2"); err != nil {
			return err
		}
		if err := w.until("m2 votes again", func() bool { return w.recorded("m2") && w.suffrage("m2") == "voter" }); err != nil {
			return err
		}
		if err := errors.Join(w.makeLeader("m2"), w.crash("m3"), w.reopenWithoutLog("m3")); err != nil {
			return err
		}
		return w.equal()
	})
}

// TestVirtualRemoveBesideADeafVoter: a voter that receives no gossip counts for the quorum.
func TestVirtualRemoveBesideADeafVoter(t *testing.T) {
	var f wall
	virtualOf(t, 1, f.prepare, func(w *world) error {
		if err := errors.Join(w.makeLeader("m1"), w.crash("m3")); err != nil {
			return err
		}
		m2 := w.hub.GossipAddr("m2")
		f.Store(&block{udp: func(_, to string) bool { return to == m2 }})
		err := w.until("m2 reports that it is deaf", func() bool {
			w.members["m2"].Publish(health.Report{})
			return w.members["m1"].Peers()["m2"].Report.DeafAt != ""
		})
		return errors.Join(err, w.remove("m1", "m3"))
	})
}

func TestVirtualARepeatedRemovalRevokesNoNewInvite(t *testing.T) {
	virtual(t, 3, func(w *world) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := errors.Join(w.makeLeader("m1"), w.put("m1"), w.put("m2"), w.put("m3")); err != nil {
			return err
		}
		follower := w.members["m2"]
		if err := follower.RemoveOnce(ctx, "m3", "k"); err != nil {
			return err
		}
		invite := fsm.Invite{ID: "i1", Member: "m3", Hash: strings.Repeat("0", 64), Expires: time.Now().Add(time.Hour).UnixMilli()}
		if _, err := follower.Propose(ctx, fsm.PutInvite{Invite: invite}, ""); err != nil {
			return err
		}
		if err := follower.RemoveOnce(ctx, "m3", "k"); err != nil {
			return err
		}
		if s, _ := w.members["m1"].View(); len(s.Invites) != 1 {
			return errors.New("the invite is gone")
		}
		return nil
	})
}
