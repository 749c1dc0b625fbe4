package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
)

var chainID = strings.Repeat("c", 64)

// StartTask starts a backup operation like the coordinator, and records its parameters.
func (w *world) StartTask(ctx context.Context, kind string, t fsm.Task, terms operations.RequestOptions) (uint64, error) {
	if kind == fsm.KindBackup && w.unfitFor != "" {
		return 0, &fsm.Refusal{Rule: operations.ErrBackupRefused.Rule,
			Message: operations.ErrBackupRefused.Message + ": " + w.unfitFor, Hint: "see: roundtable status"}
	}
	limit, queue, key := terms.Limit, terms.Queue, terms.Key
	w.calls.Lock()
	w.calls.limit, w.calls.queue = limit, queue
	w.calls.Unlock()
	state, _ := w.View()
	t.Limit = cmp.Or(limit, 6*time.Hour).Milliseconds()
	if t.Repository == "" {
		t.Repository = cmp.Or(state.Backups[t.Backup].Repository, "default")
	}
	if kind == fsm.KindBackup {
		t.Backup = fmt.Sprintf("b-%04d", state.Index+1)
	}
	deadline := now.Add(time.Minute)
	if queue > 0 {
		deadline = now.Add(queue)
	}
	return w.Change(ctx, fsm.StartOperation{Name: kind, Task: &t, Queue: queue > 0, Deadline: deadline.UnixMilli()}, key)
}

func (w *world) SnapshotRestores() operations.SnapshotRestores { return snapshotRestores{w} }

// snapshotRestores commits every restore. The world always has a majority, so none is local.
type snapshotRestores struct{ *world }

func (s snapshotRestores) Start(ctx context.Context, r operations.SnapshotRestore) (uint64, error) {
	return s.StartTask(ctx, fsm.KindRestore, fsm.Task{Given: true, Member: "a", Backup: "given"}, r.RequestOptions)
}

func (snapshotRestores) StartLocal(operations.SnapshotRestore, string) (uint64, error) {
	return 0, errors.New("a local restore was started although there is a majority")
}

func (snapshotRestores) Local() fsm.Operation { return fsm.Operation{} }
func (snapshotRestores) CancelLocal() error   { return fsm.ErrEnded }

func (w *world) PutPlan(ctx context.Context, p fsm.Plan, key string) (uint64, error) {
	if p.Blocks != 0 {
		p.DueBlock = 1000 + p.Blocks
	} else {
		p.Due = now.Add(cmp.Or(time.Duration(p.Every)*time.Millisecond, time.Hour)).UnixMilli()
	}
	p.Task.Repository = cmp.Or(p.Task.Repository, "default")
	return w.Change(ctx, fsm.PutPlan{Plan: p}, key)
}

func (w *world) SetPlan(ctx context.Context, id string, disabled bool, key string) (uint64, error) {
	c := fsm.SetPlan{ID: id, Disabled: disabled}
	if state, _ := w.View(); state.Plans[id].Blocks != 0 {
		c.DueBlock = 2000
	} else {
		c.Due = now.Add(time.Hour).UnixMilli()
	}
	return w.Change(ctx, c, key)
}

func (w *world) RunPlan(ctx context.Context, id, key string) (uint64, error) {
	state, _ := w.View()
	p := state.Plans[id]
	t := p.Task
	t.Plan = id
	t.Limit = cmp.Or(t.Limit, (6 * time.Hour).Milliseconds())
	if p.Name == fsm.KindBackup {
		t.Backup = fmt.Sprintf("b-%04d", state.Index+1)
	}
	start := &fsm.StartOperation{Name: p.Name, Task: &t, Deadline: now.Add(time.Minute).UnixMilli()}
	return w.Change(ctx, fsm.FirePlan{ID: id, Now: true, Start: start}, key)
}

func stored() *fsm.BackupContents {
	return &fsm.BackupContents{
		ChainID: chainID, First: 1, Head: 1000, HeadID: strings.Repeat("d", 64), HeadTime: now.UnixMilli() - 1000, LIB: 998, Version: "v1.2.2",
		Files: 12, Size: 3 << 30, Data: 1 << 30, Stored: 100 << 20, Manifest: strings.Repeat("e", 64),
	}
}

// backUp makes a backup of a kind in a repository, on b, and returns its id.
func (w *world) backUp(t testing.TB, copies, repository string) string {
	t.Helper()
	if _, err := w.StartTask(t.Context(), fsm.KindBackup, fsm.Task{Copies: copies, Repository: repository}, operations.RequestOptions{}); err != nil {
		t.Fatal(err)
	}
	return w.completeBackup(t)
}

// completeBackup runs the newest backup operation to its end on b.
func (w *world) completeBackup(t testing.TB) string {
	t.Helper()
	steps := []string{fsm.StepPrepare, fsm.StepCopy}
	if w.newest().Task.Copies == fsm.CopiesSnapshot {
		steps = []string{fsm.StepSnapshot}
	}
	for _, step := range steps {
		w.turn(t, step, "b")
		w.end(t, "b", "")
	}
	w.turn(t, fsm.StepStore, "b")
	o := w.newest()
	w.apply(t, fsm.ReportOperation{ID: o.ID, Number: o.StepNumber(), Member: "b", Incarnation: strings.Repeat("b", 32), Ended: true, Stored: stored()})
	w.finish(t, fsm.Done, "")
	return o.Task.Backup
}

// finish ends the newest operation.
func (w *world) finish(t testing.TB, outcome fsm.Outcome, reason string) {
	t.Helper()
	o := w.newest()
	w.apply(t, fsm.FinishOperation{ID: o.ID, Step: o.Current().Name, Number: o.StepNumber(), Outcome: outcome, Reason: reason})
}
