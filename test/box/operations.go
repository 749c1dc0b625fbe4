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

// Request starts an operation.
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

// Begin starts an operation through any running member and returns its id. It waits while the cluster cannot take it.
func (b *Box) Begin(r Request) string {
	b.T.Helper()
	var started wire.Started
	repeat(b.T, temporary, func(ctx context.Context, key client.Option) (err error) {
		started, err = r(ctx, b.API(), key)
		return err
	})
	return started.Operation
}

// Stands returns an operation's state from the member that has the latest one, or knows why it does not continue.
func (b *Box) Stands(ctx context.Context, id string) (o wire.Operation, err error) {
	err = errors.New("no member knows operation " + id)
	for _, m := range b.Members {
		if !m.Running() {
			continue
		}
		one, failed := m.APIClient().Operation(ctx, id)
		later := one.Ended != "" || len(one.Steps) > len(o.Steps) || len(one.Steps) == len(o.Steps) && one.Reason != ""
		if failed == nil && (err != nil || later) {
			o, err = one, nil
		}
	}
	return o, err
}

// End waits for an operation to end.
func (b *Box) End(id string, limit time.Duration) wire.Operation {
	b.T.Helper()
	var o wire.Operation
	b.Eventually(limit, "the end of operation "+id, func(ctx context.Context) (err error) {
		if o, err = b.Stands(ctx, id); err == nil && o.Ended == "" {
			err = At(o)
		}
		return err
	})
	return o
}

// Complete runs an operation, which must succeed.
func (b *Box) Complete(r Request, limit time.Duration) wire.Operation {
	b.T.Helper()
	o := b.End(b.Begin(r), limit)
	if o.Outcome != "done" {
		b.T.Fatalf("%s %s is %s: %s", o.Kind, o.ID, o.Outcome, Told(o))
	}
	return o
}

// At describes the progress of a running operation as an error.
func At(o wire.Operation) error {
	if o.Reason != "" {
		return fmt.Errorf("it is at: %s; %s", o.Message, o.Reason)
	}
	return errors.New("it is at: " + o.Message)
}

// Listed are the cluster's operations of a kind, oldest first.
func (b *Box) Listed(kind string) (list []wire.Operation) {
	b.T.Helper()
	b.Eventually(10*time.Second, "the list of operations", func(ctx context.Context) (err error) {
		list, err = b.API().Operations(ctx)
		return err
	})
	list = slices.DeleteFunc(list, func(o wire.Operation) bool { return o.Kind != kind })
	slices.SortFunc(list, func(a, b wire.Operation) int { return strings.Compare(a.Started, b.Started) })
	return list
}

// Told is all text of an operation about its problems and results.
func Told(o wire.Operation) string {
	list := []string{o.Reason, o.Fault}
	for _, s := range o.Steps {
		for _, p := range s.Parts {
			list = append(list, p.Text, p.Fault)
		}
	}
	return strings.Join(slices.Compact(slices.DeleteFunc(list, func(s string) bool { return s == "" })), "; ")
}
