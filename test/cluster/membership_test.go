package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestMembersMove changes the raft, gossip and API addresses of a standby, then the lease holder, then the leader, with an orderly restart:
// no slot is missed, and all members find the new addresses.
func TestMembersMove(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	for _, who := range []string{"a standby", "the holder", "the leader"} {
		o := b.View()
		m := b.Get(o.Leader)
		switch who {
		case "a standby":
			m = b.Other(o.Holder(), o.Leader)
		case "the holder":
			m = b.Get(o.Holder())
		}
		b.Stop(m)
		changes := map[string]string{}
		for _, key := range []string{"raft", "gossip", "api"} {
			address := box.FreeAddress(t)
			changes[`(?m)^`+key+` = ".*"$`] = fmt.Sprintf("%s = %q", key, address)
			if key == "api" {
				m.API = "http://" + address
			}
		}
		box.EditConfig(b.T, m, changes)
		since := time.Now()
		b.startMember(m)
		b.AwaitHealthy()
		took := time.Since(since)
		for _, asked := range b.Members {
			began := time.Now()
			all, err := asked.APIClient().RaftAll(t.Context())
			box.Must(t, err)
			for _, r := range all {
				if r.Raft == nil {
					box.ErrorUnlessStalled(t, began, "%s does not reach %s: %s", asked.ID, r.Member, r.Error)
				}
			}
			if got := b.record(asked, m.ID).API; got != m.API {
				t.Errorf("%s has %s at %s, not %s", asked.ID, m.ID, got, m.API)
			}
		}
		t.Logf("%s, %s, moved; all well again %v after its start", who, m.ID, took.Round(time.Millisecond))
		b.HandOver(m, b.Other(b.View().Holder()).ID)
		b.AwaitHealthy()
	}
	b.CheckSlots(false)
}

// TestVotes grants and revokes votes and removes a member permanently: changes that would lose the quorum are refused, and a removed member
// stays out, restarted or not.
func TestVotes(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m1, m2, m3 := b.Get("m1"), b.Get("m2"), b.Get("m3")
	b.holds(m1)
	suffrage := func(want string) {
		t.Helper()
		box.Eventually(t, time.Minute, "m3 is "+want, func(ctx context.Context) error {
			raft, err := m1.APIClient().Raft(ctx)
			if err != nil {
				return err
			}
			got := "out"
			for _, p := range raft.Peers {
				if p.ID == "m3" {
					got = p.Suffrage
				}
			}
			if got != want {
				return errors.New(got)
			}
			return nil
		})
	}
	b.TransferLeadership(m1, "m3")
	b.patch(m2, "m3", wire.MemberPatch{Voter: new(false)}) // a leader transfers leadership first
	suffrage("nonvoter")
	if leader := b.View().Leader; leader == "m3" {
		t.Error("a member without a vote leads")
	}
	b.patch(m2, "m3", wire.MemberPatch{Voter: new(true)})
	suffrage("voter")
	box.Must(t, b.KillMember(t.Context(), m2))
	box.Eventually(t, 30*time.Second, "a vote that is needed stays", func(ctx context.Context) error {
		_, demoted := m1.APIClient().UpdateMember(ctx, "m3", wire.MemberPatch{Voter: new(false)})
		_, removed := m1.APIClient().RemoveMember(ctx, "m3")
		for _, err := range []error{demoted, removed} {
			if box.IsRefusal(err, http.StatusServiceUnavailable, "") { // m2 was the leader
				return err
			}
			if !box.IsRefusal(err, http.StatusConflict, "") {
				t.Errorf("taking a vote that is needed: %v", err)
			}
		}
		return nil
	})
	b.startMember(m2)
	b.AwaitHealthy()
	box.Call(t, m1.APIClient().RemoveMember, "m3")
	suffrage("out")
	b.Stop(m3)
	file := filepath.Join(m3.Home, "manager.log")
	before := kit.ReadFile(t, file)
	b.startMember(m3)
	box.Eventually(t, 30*time.Second, "m3 is told why", func(context.Context) error {
		if !strings.Contains(kit.ReadFile(t, file)[len(before):], "an operator removed you") {
			return errors.New("nothing of it in its log")
		}
		return nil
	})
	for range 20 {
		for _, m := range b.overviewFrom(m1).Members {
			if m.ID == "m3" {
				t.Fatal("m3 came back")
			}
		}
	}
	b.Stop(m3)
	b.CheckSlots(true)
}
