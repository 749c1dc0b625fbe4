package nodebackup

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/test/noderig"
)

// TestWhenASnapshotIsDue changes one condition at a time of a standby whose snapshot is due.
func TestWhenASnapshotIsDue(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0) // the turn of the first member, for any interval that divides it
	ready := snapshotTurn{now: now, every: 2 * time.Hour, up: now.Add(-time.Hour), synced: true, turn: 0, of: 1, free: -1, takes: time.Minute}
	for what, c := range map[string]struct {
		change func(*snapshotTurn)
		want   bool
	}{
		"none yet":                      {func(*snapshotTurn) {}, true},
		"switched off":                  {func(s *snapshotTurn) { s.every = 0 }, false},
		"down":                          {func(s *snapshotTurn) { s.up = time.Time{} }, false},
		"just started":                  {func(s *snapshotTurn) { s.up = now.Add(-30 * time.Second) }, false},
		"not in sync":                   {func(s *snapshotTurn) { s.synced = false }, false},
		"an operation goes on":          {func(s *snapshotTurn) { s.busy = true }, false},
		"the cluster is not known":      {func(s *snapshotTurn) { s.of = 0 }, false},
		"a young one is there":          {func(s *snapshotTurn) { s.newest, s.of = now.Add(-time.Hour), 3 }, false},
		"an old one is there":           {func(s *snapshotTurn) { s.newest = now.Add(-2 * time.Hour) }, true},
		"another's turn":                {func(s *snapshotTurn) { s.turn, s.of = 1, 3 }, false},
		"the holder of every slot":      {func(s *snapshotTurn) { s.free = 0 }, false},
		"the holder before its window":  {func(s *snapshotTurn) { s.free = 2 * time.Minute }, false},
		"the holder behind its window":  {func(s *snapshotTurn) { s.free, s.takes = 2*time.Minute, 10*time.Second }, true},
		"the holder with a large state": {func(s *snapshotTurn) { s.free, s.takes = 2*time.Minute, 10*time.Minute }, false},
	} {
		s := ready
		c.change(&s)
		if got := s.due(); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
}

// TestMembersTakeTurns: each member creates one snapshot per period, and no two start at the same time.
func TestMembersTakeTurns(t *testing.T) {
	t.Parallel()
	const every = 2 * time.Hour
	begun := time.Unix(1_800_000_000, 0)
	newest, made := [3]time.Time{}, [3]int{}
	last := time.Time{}
	for now := begun; now.Sub(begun) < 24*time.Hour; now = now.Add(snapshotCheckInterval) {
		for turn := range newest {
			s := snapshotTurn{now: now, every: every, newest: newest[turn], up: begun.Add(-time.Hour), synced: true, turn: turn, of: 3, free: -1}
			if !s.due() {
				continue
			}
			if gap := now.Sub(last); now.Sub(begun) > every && gap < 10*time.Minute {
				t.Fatalf("member %d begins %s after another one", turn, gap)
			} else if gap < snapshotCheckInterval {
				t.Fatalf("two begin at %s", now)
			}
			newest[turn], last = now, now
			made[turn]++
		}
	}
	for turn, n := range made {
		if n < 11 || n > 14 {
			t.Errorf("member %d made %d in a day", turn, n)
		}
	}
}

// TestLocalSnapshots: the configured number is kept, and nodeos' own folder is left alone.
func TestLocalSnapshots(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Cfg.Node.SnapshotKeep = 2
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	var full atomic.Bool
	r.runner.free = func(dir string) (uint64, error) {
		if full.Load() {
			return 1 << 20, nil
		}
		return fsutil.Available(dir)
	}
	r.RunNode()
	if err := r.Supervisor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Produce()
	for range 4 {
		at := r.head(0).HeadNum
		r.head(at + 1)
		if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if list := r.runner.paths.LocalSnapshots(); len(list) != 2 || list[0].Num <= list[1].Num {
		t.Errorf("%+v", list)
	}
	operators := noderig.Must[string](t)(r.updater.Snapshot(t.Context()))
	path, _, _ := strings.Cut(operators, " of block")
	if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
	if left, _ := filepath.Glob(filepath.Join(r.runner.paths.Layout().Snapshots, "*.bin")); len(left) != 1 {
		t.Errorf("in nodeos' own folder: %q", left)
	}
	// One that nodeos has scheduled for the same block is the same file, and stays.
	body := strings.NewReader(`{"block_spacing":1,"start_block_num":1}`)
	if resp, err := http.Post("http://"+r.Cfg.Node.HTTP+"/v1/producer/schedule_snapshot", "application/json", body); err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusCreated {
		t.Fatal(resp, err)
	}
	r.head(r.head(0).HeadNum + 1)
	if err := r.runner.backups.makeSnapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(r.runner.paths.Layout().Snapshots, filepath.Base(r.runner.paths.LocalSnapshots()[0].Path))); err != nil {
		t.Error(err)
	}
	// If space runs short, older snapshots are removed, and then no new one is made.
	full.Store(true)
	if err := r.runner.backups.makeSnapshot(t.Context()); err == nil || !strings.Contains(err.Error(), "not enough disk space") || len(r.runner.paths.LocalSnapshots()) != 1 {
		t.Errorf("%v, %d are left", err, len(r.runner.paths.LocalSnapshots()))
	}
}
