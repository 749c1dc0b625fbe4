package api

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// operator records the changes that do not go through the state.
type operator struct {
	calls struct {
		sync.Mutex
		removed, transfers []string
		failing            error         // returned by RemoveOnce and TransferLeadership
		limit, queue       time.Duration // of the operation that was started last
	}
	unfitFor string // why no member can make a backup
}

// Change applies an entry as a member of the cluster would.
func (w *world) Change(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	return w.Apply(fsm.Entry{At: now.UnixMilli(), By: "a", Actor: cluster.Actor(ctx), Key: key, Command: c})
}

// HandoffGivingUp accepts only the number of the recorded final block.
func (w *world) HandoffGivingUp(ctx context.Context, to string, block uint32, key string) (uint64, error) {
	if state, _ := w.View(); block != state.Final.Num {
		return 0, fsm.ErrHandoff
	}
	return w.Change(ctx, control.NewHandoff(to, "now", 0, now), key)
}

func (w *world) TakeOverGivingUp(ctx context.Context, block uint32, key string) (uint64, error) {
	state, _ := w.View()
	l, m := state.Lease, state.Members["a"]
	g := fsm.Grant{Epoch: l.Epoch + 1, Holder: m.ID, Incarnation: m.Incarnation, First: l.Last + 1, Last: l.Last + 4}
	g.Rollback = block != 0
	if state.Yielded != nil {
		return w.Change(ctx, fsm.Reclaim{Yield: state.Yielded.Index, Grant: &g}, key)
	}
	return w.Change(ctx, g, key)
}

func (w *world) Yield(ctx context.Context, reason, key string) (uint64, error) {
	state, _ := w.View()
	index, err := w.Change(ctx, fsm.Yield{From: slotNow + 1, Reason: reason}, key)
	if l := state.Lease; err == nil && l.Open() {
		_, err = w.Change(ctx, fsm.Release{Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last}, "")
	}
	return index, err
}

func (w *world) Cancel(ctx context.Context, id uint64, _ string) (uint64, error) {
	state, _ := w.View()
	if o, _ := state.Operation(id); o.Rolling() || o.Task != nil {
		return w.Change(ctx, fsm.CancelOperation{ID: id, Reason: "by an operator"}, "")
	}
	return w.Change(ctx, fsm.FinishOperation{ID: id, Outcome: fsm.Canceled, Reason: "by an operator"}, "")
}

func (w *world) RemoveOnce(ctx context.Context, id, key string) error {
	w.calls.Lock()
	defer w.calls.Unlock()
	if w.calls.failing != nil {
		return w.calls.failing
	}
	w.calls.removed = append(w.calls.removed, id)
	_, err := w.Change(ctx, fsm.RemoveMember{ID: id, Ban: true}, key)
	return err
}

func (w *world) TransferLeadership(_ context.Context, to string) error {
	w.calls.Lock()
	defer w.calls.Unlock()
	if w.calls.failing != nil {
		return w.calls.failing
	}
	w.calls.transfers = append(w.calls.transfers, to)
	w.change(func(w *world) { w.leader, w.leading = to, to == "a" })
	return nil
}

// roll starts a rolling operation like the coordinator, and records its parameters.
func (w *world) roll(ctx context.Context, kind string, r fsm.Roll, terms operations.RequestOptions) (uint64, error) {
	limit, queue, key := terms.Limit, terms.Queue, terms.Key
	w.calls.Lock()
	w.calls.limit, w.calls.queue = limit, queue
	w.calls.Unlock()
	r.Limit = cmp.Or(limit, 10*time.Minute).Milliseconds()
	deadline := now.Add(time.Minute)
	if state, _ := w.View(); len(state.RunningOperations()) > 0 {
		deadline = now.Add(queue)
	}
	return w.Change(ctx, fsm.StartOperation{Name: kind, Roll: &r, Queue: queue > 0, Deadline: deadline.UnixMilli()}, key)
}

func (w *world) Restart(ctx context.Context, member string, terms operations.RequestOptions) (uint64, error) {
	var members []string
	if member != "" {
		members = []string{member}
	}
	return w.roll(ctx, fsm.KindRestart, fsm.Roll{Members: members}, terms)
}

func (w *world) Upgrade(ctx context.Context, u fsm.Upgrade, members []string, terms operations.RequestOptions) (uint64, error) {
	return w.roll(ctx, fsm.KindUpgrade, fsm.Roll{Members: members, Upgrade: &u}, terms)
}

func (w *world) Rollout(ctx context.Context, terms operations.RequestOptions) (uint64, error) {
	hash := strings.Repeat("c", 64)
	return w.roll(ctx, fsm.KindRollout, fsm.Roll{Configs: map[string]string{"a": hash, "b": hash, "c": hash}}, terms)
}
