package action

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/manager/internal/blocktime"
	"roundtable/node"
	"roundtable/node/tx"
)

// lookBack is how much of the chain is compared with the record of one firing.
const lookBack = time.Hour

// findUnrecorded looks for a transaction of the job that its record lacks, if the firing was due before this process
// began. A log that was put back from a copy, or founded anew, cannot know that it is older than the chain [J6]. The
// error is an ending if there is such a transaction. Blocks that the node does not have are left to the log's word.
func (r *run) findUnrecorded(ctx context.Context, job fsm.Job) error {
	last, _ := r.compared.Load(job.Spec.ID)
	if r.cfg.Started.IsZero() || job.Firing.Settled || last == job.Firing.Started {
		return nil
	}
	info, err := r.cfg.Node.Info(ctx)
	if err != nil {
		return err
	}
	first, err := r.firstUnseenBlock(ctx, job, info)
	if err == nil && first != 0 {
		err = r.compare(ctx, job, info, first)
	}
	if errors.Is(err, node.ErrUnknownBlock) || errors.Is(err, node.ErrUnknownEndpoint) {
		r.log("its record cannot be compared with the chain: %v", err)
	} else if err != nil {
		return err
	}
	r.compared.Store(job.Spec.ID, job.Firing.Started)
	return nil
}

// firstUnseenBlock returns the block at which the firing was due; 0 if this process was following the log by then.
func (r *run) firstUnseenBlock(ctx context.Context, job fsm.Job, info node.Info) (uint32, error) {
	trigger, when := job.Firing.Trigger, job.Spec.When
	due := trigger.At
	switch scheduled := trigger.Kind == fsm.TriggerSchedule; {
	case scheduled && when.ByBlock():
		return max(trigger.Block, info.Earliest), nil // compare stops at once if that block is new enough
	case scheduled && when.After != 0 && job.Succeeded != 0:
		due = job.Succeeded + when.After
	case scheduled && when.After != 0: // it has no record at all
		due -= min(when.After, lookBack.Milliseconds())
	}
	if due = max(due, job.Succeeded); due >= r.cfg.Started.UnixMilli() || due > info.HeadTime.UnixMilli() {
		return 0, nil
	}
	found, err := blocktime.Search(ctx, r.cfg.Node, info, chain.SlotAt(due))
	if errors.Is(err, blocktime.ErrTooEarly) {
		return max(info.Earliest, 2), nil
	}
	return found.Block.Num + 1, err
}

// compare reads blocks from first on, until the lost log can have had no transaction under way.
func (r *run) compare(ctx context.Context, job fsm.Job, info node.Info, first uint32) error {
	pattern, err := r.firstAction(ctx, job.Spec, info)
	if err != nil {
		return err
	}
	last := min(info.HeadNum, first+uint32(lookBack.Milliseconds()/chain.SlotMillis))
	for num := first; num <= last; num++ {
		b, err := getBlock(ctx, r.cfg.Node, rawBlockPath, num)
		if err != nil || b.Time.After(r.cfg.Started.Add(lifetime)) {
			return err
		}
		state, _ := r.cfg.Cluster.View()
		for _, id := range b.beginningWith(pattern) {
			if !state.HasTransaction(id) && b.Time.UnixMilli() > job.Succeeded {
				text := fmt.Sprintf("block %d has transaction %s with its action, but the log does not", num, id)
				return ending{fsm.EndInDoubt, text}
			}
		}
		if num%searchBatch == 0 {
			r.progress("comparing its record with block %d", num)
		}
	}
	return nil
}

// actionsOffset is where the first action begins in a job's packed transaction, in hex digits: after the header, three
// limits and two lengths.
const actionsOffset = 2 * (headerSize + 5)

// firstAction returns the job's first action in hex: its names and permissions, and its data if that is fixed.
func (r *run) firstAction(ctx context.Context, job fsm.JobSpec, info node.Info) (string, error) {
	d, err := r.draft(ctx, job)
	if err != nil {
		return "", err
	}
	actions, err := d.encode()
	if err != nil {
		return "", err
	}
	t, err := tx.Unsigned(info, lifetime, actions[0])
	if err != nil {
		return "", err
	}
	action := strings.TrimSuffix(t.Packed[actionsOffset:], "00") // the number of extensions
	if job.Action.Data == "" {
		action = strings.TrimSuffix(action, "00") // the length of the data
	}
	return action, nil
}

// beginningWith returns the ids of a raw block's transactions whose first action begins with pattern.
func (b block) beginningWith(pattern string) (ids []string) {
	for _, r := range b.Receipts {
		var t node.Transaction
		variant := [2]any{new(int), &t}
		if r.Status != executed || json.Unmarshal(r.Trx, &variant) != nil || t.Compression != "none" {
			continue
		}
		if strings.HasPrefix(t.Packed[min(actionsOffset, len(t.Packed)):], pattern) {
			packed, _ := hex.DecodeString(t.Packed) // a wrong id is not in the log either
			ids = append(ids, fmt.Sprintf("%x", sha256.Sum256(packed)))
		}
	}
	return ids
}
