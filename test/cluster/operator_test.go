package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// patch changes a member's settings, by a request to via.
func (b *sandbox) patch(via *drill.Member, id string, p wire.MemberPatch) {
	b.T.Helper()
	box.Call(b.T, box.Bind(via.APIClient().UpdateMember, id), p)
}

// holds hands production to a member unless it already has it.
func (b *sandbox) holds(m *drill.Member) {
	b.T.Helper()
	b.Eventually(time.Minute, m.ID+" holds", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		if err != nil || o.Holder() == m.ID {
			return err
		}
		return errors.Join(b.Handoff(ctx, m, m.ID), errors.New("it was just handed over"))
	})
	b.allBack()
}

// allBack waits until all members agree that all nodes run and follow the chain, and that one holds the lease; that member may be unfit
// because of an operator's setting.
func (b *sandbox) allBack() {
	b.T.Helper()
	b.Eventually(time.Minute, "everybody is back", func(ctx context.Context) error {
		for _, asked := range b.Members {
			o, err := box.OverviewOf(ctx, asked)
			if err != nil {
				return err
			}
			for _, v := range o.Members {
				if !v.Alive || v.Suffrage != "voter" || !v.Fit && !v.Maintenance && !v.NoFailover || v.Head.Slot+4 < o.Lease.Slot {
					return fmt.Errorf("%s says of %s: alive %v, %s, fit %v (%s), head at %d of %d", asked.ID, v.ID, v.Alive, v.Suffrage, v.Fit, v.Reason, v.Head.Slot, o.Lease.Slot)
				}
			}
		}
		return b.CheckOneHolder(ctx)
	})
}

func (b *sandbox) startMember(m *drill.Member) {
	b.T.Helper()
	box.Must(b.T, b.StartMember(m))
}

// record is a member as seen by another one; zero if unknown.
func (b *sandbox) record(asked *drill.Member, id string) wire.Member {
	b.T.Helper()
	for _, m := range b.overviewFrom(asked).Members {
		if m.ID == id {
			return m
		}
	}
	return wire.Member{}
}

func (b *sandbox) overviewFrom(m *drill.Member) drill.Overview {
	b.T.Helper()
	o, err := box.OverviewOf(b.T.Context(), m)
	box.Must(b.T, err)
	return o
}

// TestWitness runs two members with nodes and one without: it votes, so that either of the others may die, it can lead, and it never holds the lease.
func TestWitness(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{})
	m1, m2, w := b.Get("m1"), b.Get("m2"), b.Get("m3")
	box.EditConfig(b.T, w, map[string]string{`(?m)^\[manager\]$`: "[manager]\nwitness = true", `(?ms)^\[node\]$.*?^\[raft\]$`: "[raft]", `(?ms)^\[signer\]$.*`: ""})
	box.EditConfig(b.T, w, map[string]string{`(?m)^\[backup\.repositories\.default\]\nurl = .*\n`: ""})
	for _, m := range []*drill.Member{m1, m2} { // a peer that does not match a member's node counts as missing
		box.EditConfig(b.T, m, map[string]string{`(?m)^(peers = .*?)(, )?"` + w.P2P() + `"`: "$1"})
	}
	box.Must(t, os.WriteFile(filepath.Join(w.Home, "ledger.jsonl"), nil, 0o600)) // a witness has no node to write one
	box.Must(t, b.Start())
	well := func(holders ...*drill.Member) func(context.Context) error {
		return func(ctx context.Context) error {
			for _, asked := range b.Members {
				if !asked.Running() {
					continue
				}
				o, err := box.OverviewOf(ctx, asked)
				if err != nil {
					return err
				}
				raft, err := asked.APIClient().Raft(ctx)
				if err != nil {
					return err
				}
				for _, p := range raft.Peers {
					if p.Suffrage != "voter" {
						return fmt.Errorf("%s does not vote yet", p.ID)
					}
				}
				if len(raft.Peers) != 3 {
					return fmt.Errorf("%s knows %d voters", asked.ID, len(raft.Peers))
				}
				if len(o.Members) != 3 {
					return fmt.Errorf("%s knows %d members", asked.ID, len(o.Members))
				}
				for _, v := range o.Members {
					if want := b.Get(v.ID).Running() && v.ID != w.ID; v.Fit != want {
						return fmt.Errorf("%s says of %s: fit %v, %s", asked.ID, v.ID, v.Fit, v.Reason)
					}
				}
			}
			o, err := b.Overview(ctx)
			if err != nil {
				return err
			}
			for _, h := range holders {
				if o.Holder() == h.ID {
					return b.CheckHead(ctx, h)
				}
			}
			return fmt.Errorf("%q holds: %s", o.Holder(), o.Lease.Reason)
		}
	}
	box.Eventually(t, 30*time.Second, "all well", well(m1, m2))
	b.First = drill.SlotNow() + 1

	for round, lead := range []*drill.Member{m1, w} {
		b.TransferLeadership(w, lead.ID)
		holder, other := m1, m2
		if b.View().Holder() == "m2" {
			holder, other = m2, m1
		}
		box.Must(t, b.KillMember(t.Context(), holder))
		took := box.Eventually(t, 30*time.Second, "the other one holds", well(other))
		t.Logf("%s, the holder, was killed, %s led; %s holds after %v", holder.ID, lead.ID, other.ID, took.Round(time.Millisecond))
		b.startMember(holder)
		box.Eventually(t, 30*time.Second, "all well again", well(other))
		if round == 0 {
			_, err := w.APIClient().Handoff(t.Context(), wire.HandoffRequest{To: w.ID})
			if !box.IsRefusal(err, http.StatusConflict, "witness") {
				t.Errorf("a handoff to the witness: %v", err)
			}
		}
	}

	// As leader it grants leases by its clock, so a clock jump ends its process.
	b.TransferLeadership(m1, w.ID)
	b.AwaitNewManager(w, func() error { return b.StepClock(w, 10*time.Second) })
	box.Eventually(t, 10*time.Second, "production without the witness", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		if err != nil {
			return err
		}
		if o.Holder() == "" || o.Leader == "m3" {
			return fmt.Errorf("%q holds, %q leads", o.Holder(), o.Leader)
		}
		return b.CheckHead(ctx, b.Get(o.Holder()))
	})
	b.AwaitNewManager(w, func() error { return b.ResetClock(w) })
	box.Eventually(t, 30*time.Second, "all well at last", well(m1, m2))
	b.CheckSlots(true)
}

// TestMaintenance enables the cluster's maintenance: a planned handoff works, a dead lease holder is not replaced and the reason is shown,
// and it holds the lease again once it is back. After a clean stop, or without maintenance, another member takes over.
func TestMaintenance(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	box.Call(t, b.Members[0].APIClient().SetMaintenance, wire.MaintenanceRequest{On: new(true)})
	holder := b.Get("m2")
	b.holds(holder)     // planned
	b.CheckSlots(false) // a handoff and maintenance cost nothing
	epoch := b.View().Lease.Epoch
	box.Must(t, b.KillMember(t.Context(), holder))
	asked := b.Other(holder.ID)
	box.Eventually(t, 10*time.Second, "its range ends, and the reason is said", func(context.Context) error {
		o := b.overviewFrom(asked)
		text := o.Lease.Reason + strings.Join(o.Alarms, " ")
		if o.Holder() != "" || o.Lease.SlotsLeft >= 0 || !strings.Contains(text, "maintenance") {
			return fmt.Errorf("%q holds: %s", o.Holder(), text)
		}
		return nil
	})
	time.Sleep(4 * time.Second) // twice the duration of a failover
	if o := b.overviewFrom(asked); o.Lease.Epoch != epoch {
		t.Fatalf("the lease moved to %s in maintenance, epoch %d", o.Lease.Holder, o.Lease.Epoch)
	}
	b.startMember(holder)
	b.AwaitHealthy()
	if got := b.View().Holder(); got != holder.ID {
		t.Errorf("%s holds, not %s, which is back", got, holder.ID)
	}
	b.Stop(holder) // a clean stop hands production over
	b.taken(holder.ID, 30*time.Second)
	b.startMember(holder)
	b.AwaitHealthy()
	holder = b.Get(b.View().Holder())
	asked = b.Other(holder.ID)
	box.Call(t, asked.APIClient().SetMaintenance, wire.MaintenanceRequest{On: new(false)})
	box.Must(t, b.KillMember(t.Context(), holder))
	b.taken(holder.ID, 30*time.Second)
	b.startMember(holder)
	b.AwaitHealthy()
	b.CheckSlots(true)
}

// TestPreferences sets priority, nofailover and a member's maintenance: a failover respects them, they survive restarts, and a planned
// handoff ignores them.
func TestPreferences(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	m1, m2, m3 := b.Get("m1"), b.Get("m2"), b.Get("m3")
	fails := func(from, to *drill.Member, why string) {
		t.Helper()
		b.holds(from)
		began := time.Now()
		box.Must(t, b.KillMember(t.Context(), from))
		if got := b.taken(from.ID, 30*time.Second); got != to.ID {
			box.ErrorUnlessStalled(t, began, "%s: %s took over, not %s", why, got, to.ID)
		}
		b.startMember(from)
		b.allBack()
	}
	b.patch(m1, "m3", wire.MemberPatch{Priority: new(5)})
	fails(m1, m3, "priority")
	b.Stop(m3) // a restart does not undo an operator's setting
	b.startMember(m3)
	b.AwaitHealthy()
	if got := b.record(m1, "m3").Priority; got != 5 {
		t.Errorf("m3 has priority %d after its restart", got)
	}
	fails(m1, m3, "priority, after a restart")
	b.patch(m2, "m3", wire.MemberPatch{NoFailover: new(true)})
	fails(m1, m2, "nofailover")
	b.patch(m2, "m3", wire.MemberPatch{NoFailover: new(false), Maintenance: new(true)})
	fails(m1, m2, "a member in maintenance")
	b.holds(m3) // planned
	if r := b.record(m1, "m3"); !r.Maintenance || r.Priority != 5 {
		t.Errorf("%+v", r)
	}
	b.CheckSlots(true)
}
