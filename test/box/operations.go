package box

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
)

// Request is an API call that starts an operation.
type Request func(context.Context, *client.Client, client.Option) (wire.Started, error)

// The requests for each kind of operation.
var (
	Handoff = request((*client.Client).Handoff)
	Restart = request((*client.Client).Restart)
	Upgrade = request((*client.Client).Upgrade)
	Backup  = request((*client.Client).CreateBackup)
	Sweep   = request((*client.Client).SweepBackups)
	Scan    = request((*client.Client).ScanBackups)
)

func request[R any](start func(*client.Client, context.Context, R, ...client.Option) (wire.Started, error),
) func(R) Request {
	return func(r R) Request {
		return func(ctx context.Context, c *client.Client, key client.Option) (wire.Started, error) {
			return start(c, ctx, r, key)
		}
	}
}

// Restore is the request to restore a backup.
func Restore(id string, r wire.RestoreRequest) Request {
	return func(ctx context.Context, c *client.Client, key client.Option) (wire.Started, error) {
		return c.RestoreBackup(ctx, id, r, key)
	}
}

// Verify is the request to verify a backup.
func Verify(id string, r wire.VerifyRequest) Request {
	return func(ctx context.Context, c *client.Client, key client.Option) (wire.Started, error) {
		return c.VerifyBackup(ctx, id, r, key)
	}
}

// StartOperation starts an operation through any running member and returns its id. It waits while the cluster cannot accept it.
func (b *Box) StartOperation(r Request) string {
	b.T.Helper()
	var started wire.Started
	repeat(b.T, temporary, func(ctx context.Context, key client.Option) (err error) {
		started, err = r(ctx, b.API(), key)
		return err
	})
	return started.Operation
}

// OperationState returns an operation's state as seen by the most up-to-date member, preferring one that knows why
// it is blocked.
func (b *Box) OperationState(ctx context.Context, id string) (o wire.Operation, err error) {
	err = errors.New("no member knows operation " + id)
	for _, m := range b.Members {
		if !m.Running() {
			continue
		}
		state, failed := m.APIClient().Operation(ctx, id)
		newer := state.Ended != "" || len(state.Steps) > len(o.Steps) || len(state.Steps) == len(o.Steps) && state.Reason != ""
		if failed == nil && (err != nil || newer) {
			o, err = state, nil
		}
	}
	return o, err
}

// AwaitOperation waits for an operation to end.
func (b *Box) AwaitOperation(id string, limit time.Duration) wire.Operation {
	b.T.Helper()
	var o wire.Operation
	b.Eventually(limit, "the end of operation "+id, func(ctx context.Context) (err error) {
		if o, err = b.OperationState(ctx, id); err == nil && o.Ended == "" {
			err = ProgressError(o)
		}
		return err
	})
	return o
}

// RunOperation runs an operation, which must succeed. Afterwards, API shows its results.
func (b *Box) RunOperation(r Request, limit time.Duration) wire.Operation {
	b.T.Helper()
	o := b.AwaitOperation(b.StartOperation(r), limit)
	if o.Outcome != "done" {
		b.T.Fatalf("%s %s is %s: %s", o.Kind, o.ID, o.Outcome, OperationText(o))
	}
	b.Eventually(limit, "the results of operation "+o.ID, func(ctx context.Context) error {
		seen, err := b.API().Operation(ctx, o.ID) // this member may lag behind the one that reported the end
		if err == nil && seen.Ended == "" {
			return ProgressError(seen)
		}
		return err
	})
	return o
}

// ProgressError describes the progress of a running operation as an error.
func ProgressError(o wire.Operation) error {
	if o.Reason != "" {
		return fmt.Errorf("still running: %s; %s", o.Message, o.Reason)
	}
	return errors.New("still running: " + o.Message)
}

// Operations returns the cluster's operations of a kind, oldest first.
func (b *Box) Operations(kind string) (list []wire.Operation) {
	b.T.Helper()
	b.Eventually(10*time.Second, "the list of operations", func(ctx context.Context) (err error) {
		list, err = b.API().Operations(ctx)
		return err
	})
	list = slices.DeleteFunc(list, func(o wire.Operation) bool { return o.Kind != kind })
	slices.SortFunc(list, func(a, b wire.Operation) int { return strings.Compare(a.Started, b.Started) })
	return list
}

// OperationText joins all that an operation reports about its problems and results.
func OperationText(o wire.Operation) string {
	list := []string{o.Reason, o.Fault}
	for _, s := range o.Steps {
		for _, p := range s.Parts {
			list = append(list, p.Text, p.Fault)
		}
	}
	return strings.Join(slices.Compact(slices.DeleteFunc(list, func(s string) bool { return s == "" })), "; ")
}
