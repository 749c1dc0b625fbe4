package test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/internal/feature/excuse"
	"roundtable/test/box"
	"roundtable/test/files"
)

// released is the oldest program from which a cluster may be upgraded, member by member.
const released = "fc2fe946d4ff7138d8986af98e446246e8db333b"

// TestRollsFromTheRelease upgrades a cluster from the released program to this one, with a live lease on a chain where every slot is ours:
// first all members but one, which are taken back, then all, standbys first and the lease holder last. No slot is missed, no manager exits on its own (an unknown log entry would cause
// that), and no entry is refused because of its kind. All data stored by the released program remains: in the homes, the raft logs, the raft
// snapshots and the repository.
func TestRollsFromTheRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := box.BuildAt(t, built, released) // before the parallel tests begin: the compiler would stall their clusters
	syscall.Sync()                         // otherwise the disk writes it while the cluster runs, and stalls its log
	t.Parallel()
	b, began := layOut(t, drill.Options{}), time.Now()
	for _, m := range b.Members {
		m.Program = old
		b.nodeosByName(m)
		box.EditConfig(t, m, map[string]string{`(?m)^\[raft\]$`: "[raft]\nsnapshot_threshold = 64"})
	}
	b.Up()
	const overlay = "max-clients = 31"
	box.Call(t, b.API().UpdateSettings, wire.ConfigPatch{Overlay: new(overlay + "\n")})
	b.Eventually(time.Minute, "a rollout", func(context.Context) error {
		if list := b.Operations("rollout"); len(list) != 1 || list[0].Outcome != "done" {
			return fmt.Errorf("%+v", list)
		}
		return nil
	})
	box.Call(t, b.API().CreateToken, wire.TokenRequest{Name: "night", Role: "read"})
	box.Call(t, b.API().CreatePlan, wire.PlanRequest{ID: "weekly", Action: "backup", Kind: "data", Every: "168h"})
	backup := b.RunOperation(box.Backup(wire.BackupRequest{Kind: "data"}), time.Minute).Backup
	stored := b.stored(backup)
	for _, m := range b.Members {
		b.Eventually(time.Minute, "a raft snapshot of "+m.ID, func(context.Context) error {
			if list, err := filepath.Glob(filepath.Join(m.Home, "raft", "snapshots", "*", "meta.json")); err != nil || len(list) == 0 {
				return errors.Join(err, errors.New("there is none"))
			}
			return nil
		})
	}

	current := filepath.Join(built, "roundtable")
	last := b.Get(b.View().Holder()) // keeps the released program while it can still be taken back: it must be able to read the log
	standbys := b.others(last.ID)
	for turn, program := range []string{current, old, current} {
		members := standbys
		if turn == 2 {
			members = slices.Concat(standbys, []*drill.Member{last})
		}
		b.roll(program, members)
		if now := b.stored(backup); !kept(stored, now) {
			t.Errorf("%s was stored, and is read as %s", stored, now)
		}
		for _, m := range b.Members {
			if !strings.Contains(files.Read(t, filepath.Join(m.Home, "node", "config", "config.ini")), overlay) {
				t.Errorf("the node of %s lost the overlay", m.ID)
			}
		}
		if turn == 2 {
			b.finalize()
			b.RunOperation(box.Verify(backup, wire.VerifyRequest{}), time.Minute)
			box.Must(t, b.Remember(t.Context()))
			b.RunOperation(box.Restore(backup, wire.RestoreRequest{Member: b.Other(b.View().Holder()).ID}), time.Minute)
			b.AwaitHealthy()
			stored = b.stored(backup) // with the time of the verification
		}
	}
	b.Eventually(time.Minute, "totals by hour, which all members know now", func(ctx context.Context) error {
		if round, err := b.API().Round(ctx); err != nil || len(round.Hours) == 0 {
			return errors.Join(err, errors.New("there are none"))
		}
		return nil
	})
	r, refused := b.CheckSlots(false), b.refused()
	t.Logf("%d slots due, %d missed, %d signed twice, entries refused: %v", r.SlotsDue, r.Missed.Total, r.Doubled, refused)
	// Older programs, just started, repeat actions that their log contains for an epoch that is over.
	delete(refused, fsm.ErrEpoch.Rule)
	// The replay has no times, but a late extension shows in the log: as a timeout, or as the failover that overtook it.
	late := b.Logged(began, `msg="reconcile failed" .*controller=extend|msg="lease (released|granted)"`)
	late = slices.DeleteFunc(late, func(event excuse.Period) bool { return !box.Stalled(event) })
	for rule, n := range refused {
		if strings.HasPrefix(rule, "lease.") { // for example an extension that came too late
			box.ErrorUnlessStalledAt(t, late, "%d entries refused: %s", n, rule)
		} else {
			t.Errorf("%d entries refused: %s", n, rule)
		}
	}
}

// stored is the cluster's view of the operators' data. It is untyped, so that a field which this program has lost shows.
func (b *sandbox) stored(backup string) map[string]any {
	b.T.Helper()
	all := map[string]any{}
	for _, path := range []string{"/cluster/backups/" + backup, "/cluster/plans", "/cluster/tokens", "/cluster/config"} {
		var v any
		a, err := b.API().Do(b.T.Context(), http.MethodGet, path, nil)
		box.Must(b.T, err)
		box.Must(b.T, a.Decode(&v))
		all[path] = v
	}
	return all
}

// kept reports whether a later response contains all of an earlier one; it may have more.
func kept(before, now any) bool {
	switch before := before.(type) {
	case map[string]any:
		later, _ := now.(map[string]any)
		for k, v := range before {
			if !kept(v, later[k]) {
				return false
			}
		}
		return true
	case []any:
		later, _ := now.([]any)
		return slices.EqualFunc(before, later, kept)
	}
	return before == now
}

// nodeosByName runs a member's stand-in from a file called nodeos: older programs sign for no other name.
func (b *sandbox) nodeosByName(m *drill.Member) {
	b.T.Helper()
	program := filepath.Join(m.Home, "nodeos")
	files.WriteMode(b.T, program, files.Read(b.T, filepath.Join(built, "simnodeos")), 0o755)
	box.EditConfig(b.T, m, map[string]string{`(?m)^path = .*$`: fmt.Sprintf("path = %q", program)})
}

// roll switches members to a program, one after another.
func (b *sandbox) roll(program string, members []*drill.Member) {
	b.T.Helper()
	holder := b.View().Holder()
	for i, m := range members {
		b.Stop(m)
		m.Program = program
		box.Must(b.T, b.StartMember(m))
		b.AwaitHealthy()
		if i == 0 { // with both programs running: production moves to the other one and back, requested from each
			for _, to := range []string{m.ID, holder} {
				b.HandOver(b.Get(to), to)
			}
			b.AwaitHealthy()
		}
		b.T.Logf("%s runs %s, %s holds", m.ID, filepath.Base(filepath.Dir(program)), b.View().Holder())
	}
}

// finalize finalizes the upgrade, once the asked member has heard that all run the current program.
func (b *sandbox) finalize() {
	b.T.Helper()
	cl := b.Members[0].APIClient()
	b.Eventually(time.Minute, "all members are ready to finalize", func(ctx context.Context) error {
		v, err := cl.ClusterVersion(ctx)
		if err == nil && !v.Ready {
			err = fmt.Errorf("%+v", v)
		}
		return err
	})
	for _, changes := range []bool{true, false} {
		began := time.Now()
		v, err := cl.FinalizeUpgrade(b.T.Context())
		if errors.Is(err, client.ErrUnknownOutcome) { // the leader stepped down, which only a stall may cause
			box.ErrorUnlessStalledAt(b.T, []excuse.Period{box.Since(began)}, "finalizing: got %v, want a result", err)
			b.Eventually(time.Minute, "the next leader finalizes", func(ctx context.Context) error {
				v, err := cl.FinalizeUpgrade(ctx)
				if err == nil && !v.Version.Finalized {
					err = fmt.Errorf("got %+v, want the upgrade finalized", v.Version)
				}
				return err
			})
		} else if err != nil || v.Changed != changes || !v.Version.Finalized {
			b.T.Fatalf("finalizing should change something: %v; the answer is %+v, %v", changes, v, err)
		}
	}
	if alarms := b.Logged(time.Time{}, "has a different history|went back in time"); len(alarms) > 0 {
		b.T.Errorf("got alarms about hosts that were put back at %v, want none among mixed releases", alarms)
	}
}

// refused kills the managers, and counts the refused entries in their logs, by rule.
func (b *sandbox) refused() map[string]int {
	b.T.Helper()
	box.Must(b.T, b.Kill())
	r, err := b.Replay()
	if err != nil || r.Base != 0 {
		b.T.Fatalf("the logs, from entry %d on: %v", r.Base+1, err)
	}
	return r.Refused
}

// others returns all members but one.
func (b *sandbox) others(id string) (list []*drill.Member) {
	for _, m := range b.Members {
		if m.ID != id {
			list = append(list, m)
		}
	}
	return list
}
