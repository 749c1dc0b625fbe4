package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// oldCluster is a leader on a frozen log, with its controllers. The other members exist only as reports.
type oldCluster struct {
	*cluster.Cluster
	frozen *fsm.State // after the frozen log

	mu       sync.Mutex
	peers    map[string]health.Peer
	proposed []fsm.Command
	fatal    error
}

func (o *oldCluster) Peers() map[string]health.Peer {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.peers
}

func (o *oldCluster) admit(c fsm.Command) (fsm.Command, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.proposed = append(o.proposed, c)
	return c, nil
}

func (o *oldCluster) exit(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fatal = err
}

// after lets the controllers run, and returns what has reached the log and why the manager exits.
func (o *oldCluster) after(d time.Duration) ([]fsm.Command, error) {
	time.Sleep(d)
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.proposed), o.fatal
}

// onFrozenLog starts a leader on the frozen log of a version. All members report this program, unless edit, which may
// be nil, changes that.
func onFrozenLog(t *testing.T, version int, edit func(*oldCluster), check func(*testing.T, *oldCluster)) {
	t.Helper()
	log, err := os.ReadFile(fmt.Sprintf("../fsm/testdata/v%d.log", version))
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		o := &oldCluster{peers: map[string]health.Peer{}}
		w := makeWorld(1)
		w.prepare = func(c *cluster.Config) { c.Admit = o.admit }
		defer func() {
			if err := w.close(); err != nil {
				t.Error(err)
			}
		}()
		if err := w.grow(1); err != nil {
			t.Fatal(err)
		}
		o.Cluster = w.members["m1"]
		for line := range bytes.Lines(log) {
			if err := o.AppendEncoded(line); err != nil {
				t.Fatal(err)
			}
		}
		o.proposed = nil
		o.frozen, _ = o.View()
		for id := range o.frozen.Members {
			o.peers[id] = health.Peer{Alive: true, Report: health.Report{Member: id, EntryVersion: fsm.EntryVersion}}
		}
		if edit != nil {
			edit(o)
		}
		record := fsm.Member{ID: "m1", Incarnation: strings.Repeat("9", 32), Witness: true, EntryVersion: fsm.EntryVersion}
		m, err := control.NewManager(control.Config{
			Record: record, Cluster: o, OnFatal: o.exit, Jumped: func() bool { return false }, MinSlots: 1,
			Now: time.Now, Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { m.Run(ctx) })
		running.Go(func() { _ = o.Lead(ctx, m.Lead) })
		check(t, o)
	})
}

func TestALeaderOnAnOldLogFinalizesFirst(t *testing.T) {
	for version := 1; version <= fsm.EntryVersion; version++ {
		onFrozenLog(t, version, nil, func(t *testing.T, o *oldCluster) {
			proposed, fatal := o.after(10 * time.Second)
			if fatal != nil || len(proposed) == 0 {
				t.Fatalf("version %d: exit with %v after %v", version, fatal, proposed)
			}
			if _, finalizes := proposed[0].(fsm.FinalizeUpgrade); finalizes != (version < fsm.Floor) {
				t.Errorf("version %d: the first entry is %s", version, proposed[0].Kind())
			}
			s, _ := o.View()
			if want := uint32(max(version, fsm.Floor)); s.VersionInUse() != want || s.Level != want {
				t.Errorf("version %d: version %d is in use, and the log has %d", version, s.VersionInUse(), s.Level)
			}
			if s.Members["m1"].Incarnation == o.frozen.Members["m1"].Incarnation {
				t.Errorf("version %d: the new process is not recorded", version)
			}
		})
	}
}

// removableMember returns a member of the frozen log that neither holds the lease nor takes part in an operation.
func (o *oldCluster) removableMember() string {
	for _, id := range o.frozen.MemberIDs() {
		if _, result := o.frozen.Apply(fsm.Entry{Command: fsm.RemoveMember{ID: id, Ban: true}}); result.Err == nil {
			return id
		}
	}
	return ""
}

func TestAMemberExitsBesideAnOlderOne(t *testing.T) {
	for _, older := range []health.Peer{
		{Alive: true, Report: health.Report{EntryVersion: fsm.Floor - 1}},
		{Listed: true, OldGossip: true},
	} {
		edit := func(o *oldCluster) { o.peers[o.removableMember()] = older }
		onFrozenLog(t, 8, edit, func(t *testing.T, o *oldCluster) {
			proposed, fatal := o.after(10 * time.Second)
			want := o.removableMember() + " runs a version of Roundtable that is too old"
			if len(proposed) > 0 || fatal == nil || !strings.Contains(fatal.Error(), want) {
				t.Errorf("beside %+v: exit with %v after %v", older, fatal, proposed)
			}
		})
	}
}

func TestAnOldClusterWaitsForASilentMemberUntilItIsRemoved(t *testing.T) {
	edit := func(o *oldCluster) { delete(o.peers, o.removableMember()) }
	onFrozenLog(t, 8, edit, func(t *testing.T, o *oldCluster) {
		if _, err := o.Propose(t.Context(), fsm.RaiseAlarm{Name: "test"}, ""); !errors.Is(err, fsm.ErrNotYet) {
			t.Errorf("a proposal below the floor: %v", err)
		}
		if proposed, fatal := o.after(time.Minute); len(proposed) > 0 || fatal != nil {
			t.Fatalf("exit with %v after %v", fatal, proposed)
		}
		if err := o.Remove(t.Context(), o.removableMember()); err != nil {
			t.Fatal(err)
		}
		proposed, fatal := o.after(10 * time.Second)
		if s, _ := o.View(); fatal != nil || s.VersionInUse() != fsm.Floor {
			t.Errorf("version %d is in use; exit with %v after %v", s.VersionInUse(), fatal, proposed)
		}
	})
}
