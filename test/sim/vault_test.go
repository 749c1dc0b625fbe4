package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// repository is the name of the members' shared repository.
const repository = "main"

// store is a repository: its data, and which of it was committed. It is independent of all processes.
type store struct {
	mu      sync.Mutex
	backups map[string]*stored
	broken  bool // it does not answer

	slowCopy time.Duration // added to the time for which a backup stops a node; set before the members start
	hurry    chan struct{} // closing it cuts slowCopy short
}

type stored struct {
	committed bool
	head      uint32
}

func newStore() *store { return &store{backups: map[string]*stored{}} }

var errBroken = errors.New("the repository does not answer")

// do changes the store, or fails if it does not answer.
func (s *store) do(change func(map[string]*stored) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken {
		return errBroken
	}
	return change(s.backups)
}

// list returns the backups, and whether each is committed.
func (s *store) list() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := map[string]bool{}
	for id, b := range s.backups {
		list[id] = b.committed
	}
	return list
}

// vault is operations.BackupRunner for one run of a manager. A process frozen during a call continues it after the thaw; a dead one does
// nothing more.
type vault struct {
	store  *store
	home   *home
	frozen *freezer
	dead   chan struct{}

	mu    sync.Mutex
	calls int
}

var _ operations.BackupRunner = (*vault)(nil)

func newVault(s *store, h *home, frozen *freezer) *vault {
	return &vault{store: s, home: h, frozen: frozen, dead: h.dead}
}

// takes lets time pass, and returns an error if the call must end.
func (v *vault) takes(ctx context.Context, d time.Duration) error {
	pause(ctx, d)
	v.frozen.wait()
	if v.home.isDead() {
		return context.Canceled
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

func (v *vault) alone() func() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.calls++; v.calls > 1 {
		panic("two calls of a vault at once")
	}
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.calls--
	}
}

func (v *vault) Repositories() []string { return []string{repository} }

func (v *vault) Prepare(ctx context.Context, t operations.BackupTask, say func(int, string)) error {
	defer v.alone()()
	return v.write(ctx, t, say)
}

// write stores a part of a backup.
func (v *vault) write(ctx context.Context, t operations.BackupTask, say func(int, string)) error {
	say(10, "writing")
	if err := v.takes(ctx, 2*time.Second); err != nil {
		return err
	}
	return v.store.do(func(list map[string]*stored) error {
		if list[t.Backup] == nil {
			list[t.Backup] = &stored{}
		}
		list[t.Backup].head = v.home.node.View().Head.Num
		return nil
	})
}

// stop stops the node and records violations.
func (v *vault) stop() {
	if reason := v.home.node.stop(); reason != "" {
		v.home.node.peers.complain(v.home.node.id + " " + reason)
	}
}

// start restarts the node, unless the manager is ending.
func (v *vault) start(ctx context.Context) error {
	pause(context.WithoutCancel(ctx), startTime)
	v.frozen.wait()
	if v.home.isDead() || ctx.Err() != nil && errors.Is(context.Cause(ctx), context.Canceled) {
		return context.Canceled
	}
	if !v.home.boot() {
		return errors.New("nodeos ended at once: exit code 2")
	}
	return nil
}

func (v *vault) Copy(ctx context.Context, _ operations.BackupTask, say func(int, string)) error {
	defer v.alone()()
	v.stop()
	say(50, "copying")
	if v.store.slowCopy > 0 {
		select {
		case <-time.After(v.store.slowCopy):
		case <-v.store.hurry:
		case <-ctx.Done():
		}
	}
	err := v.takes(ctx, 3*time.Second)
	return errors.Join(err, v.start(ctx))
}

func (v *vault) Snapshot(ctx context.Context, _ operations.BackupTask, _ func(int, string)) error {
	defer v.alone()()
	run := v.home.node.View().Run
	if err := v.takes(ctx, time.Second); err != nil {
		return err
	}
	if n := v.home.node.View(); n.Run != run || n.State != "running" {
		return errRefused
	}
	return nil
}

func (v *vault) Store(ctx context.Context, t operations.BackupTask, say func(int, string)) (fsm.BackupContents, error) {
	defer v.alone()()
	if err := v.write(ctx, t, say); err != nil {
		return fsm.BackupContents{}, err
	}
	say(90, "reading back")
	if err := v.takes(ctx, time.Second); err != nil {
		return fsm.BackupContents{}, err
	}
	out := fsm.BackupContents{ChainID: chainID, First: 1, Files: 1, Size: 1, Data: 1, Stored: 1, Manifest: chainID}
	return out, v.store.do(func(list map[string]*stored) error {
		b := list[t.Backup]
		if b == nil {
			return errors.New("what was written is gone")
		}
		b.committed, out.Head = true, b.head
		return nil
	})
}

func (v *vault) Fetch(ctx context.Context, t operations.BackupTask, say func(int, string)) error {
	defer v.alone()()
	say(10, "fetching")
	if err := v.takes(ctx, 2*time.Second); err != nil {
		return err
	}
	if err := v.whole(t.Backup); err != nil {
		return err
	}
	d := v.home.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fetched[t.Backup] = true
	return nil
}

// whole checks that a backup exists.
func (v *vault) whole(id string) error {
	return v.store.do(func(list map[string]*stored) error {
		if b := list[id]; b == nil || !b.committed {
			return operations.ErrDamaged
		}
		return nil
	})
}

func (v *vault) Replace(ctx context.Context, t operations.BackupTask, say func(int, string)) error {
	defer v.alone()()
	d := v.home.disk
	d.mu.Lock()
	fetched, done := d.fetched[t.Backup], d.of == t.Operation && d.data == t.Backup
	d.mu.Unlock()
	switch {
	case done && v.home.node.View().State == "running":
		return nil // done by an earlier process
	case !fetched && !done:
		return errors.New("it is not here")
	}
	v.stop()
	say(50, "replacing")
	if err := v.takes(ctx, time.Second); err != nil {
		return err
	}
	d.mu.Lock()
	if !done {
		d.aside, d.data, d.swapped, d.of, d.dirty = d.data, t.Backup, true, t.Operation, false
	}
	d.mu.Unlock()
	return v.start(ctx)
}

// Settle implements operations.BackupRunner. The data's operation is still recorded, because the step may be repeated.
func (v *vault) Settle(ctx context.Context, t operations.BackupTask, back bool) error {
	defer v.alone()()
	d := v.home.disk
	if back {
		v.stop()
	}
	if err := v.takes(ctx, 100*time.Millisecond); err != nil {
		return err
	}
	d.mu.Lock()
	if d.swapped && back {
		d.data, d.of = d.aside, 0
	}
	d.aside, d.swapped = "", false
	delete(d.fetched, t.Backup)
	d.mu.Unlock()
	if back {
		return v.start(ctx)
	}
	return nil
}

func (v *vault) Check(ctx context.Context, t operations.BackupTask, say func(int, string)) (string, error) {
	defer v.alone()()
	say(10, "reading")
	if err := v.takes(ctx, 2*time.Second); err != nil {
		return "", err
	}
	return "all is whole", v.whole(t.Backup)
}

// Sweep implements operations.BackupRunner. It may be frozen between the decision and the deletion.
func (v *vault) Sweep(ctx context.Context, t operations.BackupTask, fate func(string) operations.SweepAction, dropped func(context.Context, string) error, _ func(int, string)) (string, error) {
	defer v.alone()()
	ids := slices.Clone(t.Drops)
	for id := range v.store.list() {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	gone := 0
	for _, id := range ids {
		what := fate(id)
		if err := v.takes(ctx, 200*time.Millisecond); err != nil {
			return "", err
		}
		if what != operations.FateDrop {
			continue
		}
		if err := v.store.do(func(list map[string]*stored) error { delete(list, id); return nil }); err != nil {
			return "", err
		}
		if err := dropped(ctx, id); err != nil {
			return "", err
		}
		gone++
	}
	return fmt.Sprintf("%d removed", gone), nil
}

func (v *vault) Scan(ctx context.Context, _ operations.BackupTask, found func(context.Context, fsm.Backup) error, _ func(int, string)) (string, error) {
	defer v.alone()()
	for id, committed := range v.store.list() {
		if err := v.takes(ctx, 100*time.Millisecond); err != nil {
			return "", err
		}
		if !committed {
			continue
		}
		of := fsm.BackupContents{ChainID: chainID, First: 1, Head: 1, Files: 1, Size: 1, Data: 1, Stored: 1, Manifest: chainID}
		if err := found(ctx, fsm.Backup{ID: id, Copies: fsm.CopiesData, Of: of, Created: 1}); err != nil {
			return "", err
		}
	}
	return "scanned", nil
}

func (*vault) Prove(_ context.Context, list []fsm.Backup, _ func(int, string)) ([]error, error) {
	return make([]error, len(list)), nil
}

func (v *vault) Forget(ctx context.Context, needed func(string) bool) error {
	defer v.alone()()
	if err := v.takes(ctx, 10*time.Millisecond); err != nil {
		return err
	}
	d := v.home.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	for id := range d.fetched {
		if !needed(id) {
			delete(d.fetched, id)
		}
	}
	if d.swapped && !needed(d.data) {
		d.aside, d.swapped = "", false
	}
	return nil
}

// Expired implements operations.BackupRunner: the newest five are kept.
func (v *vault) Expired(_ string, list []fsm.Backup, _ time.Time) []string {
	slices.SortFunc(list, func(a, b fsm.Backup) int { return int(b.Created - a.Created) })
	var gone []string
	for _, b := range list[min(5, len(list)):] {
		gone = append(gone, b.ID)
	}
	return gone
}

func (v *vault) Dirty() (string, bool) {
	d := v.home.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	return "database dirty flag set", d.dirty
}

// MayExpire equals Expired, since all members have the same rule.
func (v *vault) MayExpire(repository string, list []fsm.Backup, at time.Time) []string {
	return v.Expired(repository, list, at)
}

// ReportFailures has nothing to run, since no simulated member has a backup.post_hook.
func (*vault) ReportFailures(context.Context, []operations.FailedBackup) {}

// BackupPreference prefers no older backup, since a simulated node has no block log to keep.
func (*vault) BackupPreference() func(older, newest fsm.Backup) bool {
	return func(fsm.Backup, fsm.Backup) bool { return false }
}

func (v *vault) RestoreStore() operations.RestoreStore { return v.home.disk }

// KeepSource refuses every source, since a simulated host has no files and reaches no URL.
func (*homeDisk) KeepSource(_, name, _ string) error { return errors.New("cannot read " + name) }

func (d *homeDisk) SaveLocal(o fsm.Operation) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.localRestore = o
	return nil
}

func (d *homeDisk) LoadLocal() (fsm.Operation, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.localRestore, nil
}
