package update

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/stuck"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/node/trial"
)

const peersPollInterval = 250 * time.Millisecond

// maxProveAttempts limits health check retries on a host that keeps failing, such as one whose disk keeps filling up.
const maxProveAttempts = 3

// Prove runs the health check and returns once the node has recovered; peers reports whether it has the required p2p
// peers. A crash fails the check, even if the node restarts. If the node is killed once or hits another host fault, the
// check starts over.
func (u *Updater) Prove(
	ctx context.Context, best func() chain.Slot, peers func() bool, progress func(percent int, text string),
) error {
	began := u.Now()
	for attempt := 1; ; attempt++ {
		err := u.proveOneRun(ctx, best, peers, progress)
		if err == nil || attempt == maxProveAttempts || u.crashedSince(began) {
			return u.blameCrash(err)
		}
		if err := u.Node.Outlast(ctx, err, hostFaultTimeout); err != nil {
			return u.blameCrash(err)
		}
	}
}

func (u *Updater) proveOneRun(
	ctx context.Context, best func() chain.Slot, peers func() bool, progress func(percent int, text string),
) error {
	watched, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { cancel(u.Node.Ended(watched)) })
	defer watching.Wait()
	defer cancel(nil)
	err := u.prove(watched, best, peers, progress)
	if cause := context.Cause(watched); err != nil && errors.Is(cause, node.ErrExited) {
		return cause
	}
	return err
}

func (u *Updater) prove(
	ctx context.Context, best func() chain.Slot, peers func() bool, progress func(percent int, text string),
) error {
	err := node.Prove(ctx, node.ProveConfig{
		Monitor: u.Node.Monitor, Now: u.Now, Best: func() chain.Block { return chain.Block{Slot: best()} },
		Counted: func(blocks, required int, text string) { progress(blocks*90/required, text) },
	})
	if err != nil {
		return err
	}
	ticker := time.NewTicker(peersPollInterval)
	defer ticker.Stop()
	for !peers() {
		progress(90, "it has no p2p peers yet")
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("the node has not recovered: it has no p2p peers: %w", ctx.Err())
		}
	}
	if problem := u.Node.GateProblem(); problem != "" {
		return fmt.Errorf("the node runs, but %w: %s", trial.ErrGateUnsupported, problem)
	}
	progress(100, "it has recovered")
	return nil
}

// snapshotTimeout is needed because nodeos responds only once the snapshot's block is irreversible, which never happens
// on a halted chain.
const snapshotTimeout = 15 * time.Minute

// Snapshot creates a chain snapshot.
func (u *Updater) Snapshot(ctx context.Context) (string, error) {
	if err := u.Node.Answers(ctx); err != nil {
		return "", err
	}
	ctx, cancel := stuck.WithHangTimeout(ctx, snapshotTimeout, context.DeadlineExceeded, u.Node.Idle)
	defer cancel()
	if err := u.Node.LockSnapshots(ctx); err != nil {
		return "", err
	}
	defer u.Node.Shooting.Unlock()
	s, err := u.Node.Client.CreateSnapshot(ctx)
	if errors.Is(err, nodeapi.ErrSnapshotExists) { // the chain is not advancing
		return "the head block already has a chain snapshot", nil
	}
	if err != nil {
		return "", fmt.Errorf("chain snapshot: %w", err)
	}
	path := filepath.Join(u.Node.Supervisor.Layout().Snapshots, filepath.Base(s.Path)) // nodeos may see it elsewhere
	err = errors.Join(durable.Sync(path), durable.Sync(filepath.Dir(path)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a container's own folder is out of reach
		return "", fmt.Errorf("chain snapshot: %w", err)
	}
	return fmt.Sprintf("%s of block #%d", s.Path, s.HeadNum), nil
}

// Arm waits until nodeos responds, then makes it stop at a block, so that it neither accepts nor produces later ones. A
// restart cancels this.
func (u *Updater) Arm(ctx context.Context, block uint32) error {
	if err := u.Node.Answers(ctx); err != nil {
		return err
	}
	return u.Node.Client.PauseAtBlock(ctx, block)
}

// Disarm cancels Arm without changing the pause flag.
func (u *Updater) Disarm(ctx context.Context) error { return u.Node.Client.NoPauseAtBlock(ctx) }

// Triggered reports whether an upgrade's trigger condition is met on this node.
func (u *Updater) Triggered(ctx context.Context, up fsm.Upgrade) (bool, string, error) {
	switch {
	case up.Feature != "":
		all, err := u.Node.Client.ActivatedFeatures(ctx)
		if err != nil {
			return false, "", err
		}
		return featureActivated(all, up.Feature)
	case up.Row != nil:
		rows, err := u.Node.Client.TableRows(ctx, nodeapi.TableQuery{Code: up.Row.Code, Scope: up.Row.Scope, Table: up.Row.Table, Lower: up.Row.Key, Upper: up.Row.Key, Limit: 1})
		if errors.Is(err, nodeapi.ErrNoTable) { // the contract's next version may add it
			return false, "there is no table " + up.Row.Table + " of " + up.Row.Code + " yet", nil
		} else if err != nil {
			return false, "", err
		}
		return rowMatches(rows.Rows, *up.Row)
	}
	v, _ := u.Node.Monitor.View()
	head := v.Head.Num
	return up.AtBlock == 0 || head >= up.AtBlock, fmt.Sprintf("the head is block #%d", head), nil
}

// featureActivated looks up a protocol feature by its digest or code name.
func featureActivated(all []nodeapi.Feature, want string) (bool, string, error) {
	for _, f := range all {
		if strings.EqualFold(f.Digest, want) || (f.Name() != "" && strings.EqualFold(f.Name(), want)) {
			return true, fmt.Sprintf("%s was activated in block #%d", cmp.Or(f.Name(), f.Digest), f.Block), nil
		}
	}
	return false, "the protocol feature " + want + " is not activated", nil
}

// rowMatches checks whether the first row has the wanted value. Strings are compared directly, and other values as
// JSON.
func rowMatches(rows []json.RawMessage, want fsm.TableRow) (bool, string, error) {
	if len(rows) == 0 {
		return false, "there is no such row in " + want.Table, nil
	}
	var row map[string]json.RawMessage
	if err := json.Unmarshal(rows[0], &row); err != nil {
		return false, "", fmt.Errorf("a row of %s is not an object; does the contract have an ABI? %w", want.Table, err)
	}
	raw, ok := row[want.Field]
	if !ok {
		return false, "", fmt.Errorf("the rows of %s have no field %q", want.Table, want.Field)
	}
	value := string(raw)
	if text := new(string); raw[0] == '"' && json.Unmarshal(raw, text) == nil {
		value = *text
	}
	return value == want.Value, fmt.Sprintf("%s is %.80q", want.Field, value), nil
}
