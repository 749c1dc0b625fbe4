package store

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync/atomic"
	"time"

	"roundtable/backup"
	"roundtable/internal/stuck"
)

// timedFolder is a folder whose operations return even if its file system hangs. A system call that waits for a
// share's server is a retry in itself, so it gets as long as a bucket's retries do, and is not repeated.
type timedFolder struct {
	*folder
	limit time.Duration // without progress
}

func openTimedFolder(ctx context.Context, u *url.URL, o Options) (driver, error) {
	root, err := folderOf(u)
	if err != nil {
		return nil, problem(BadURL, err, "")
	}
	f, err := untilStalled(ctx, root, max(o.Stall, o.Patience), func(context.Context) (*folder, error) {
		return openFolder(u, root, o)
	})
	if errors.Is(err, stuck.ErrNoAnswer) {
		return nil, &Problem{Code: Stalled, Hint: stuck.Hint, Err: err}
	}
	if err != nil {
		return nil, err
	}
	return timedFolder{folder: f, limit: max(o.Stall, o.Outage)}, nil
}

type progressKey struct{}

// noteProgress restarts the time limit of the operation that ctx belongs to.
func noteProgress(ctx context.Context) {
	if last, ok := ctx.Value(progressKey{}).(*atomic.Pointer[time.Time]); ok {
		last.Store(new(time.Now()))
	}
}

// untilStalled runs an operation in root until it returns, ctx ends, or it has made no progress for limit.
func untilStalled[T any](
	ctx context.Context, root string, limit time.Duration, operation func(context.Context) (T, error),
) (T, error) {
	var last atomic.Pointer[time.Time]
	ctx = context.WithValue(ctx, progressKey{}, &last)
	noteProgress(ctx)
	stalled := fmt.Errorf("%w for %s", stuck.ErrNoAnswer, limit)
	ctx, cancel := stuck.WithHangTimeout(ctx, limit, stalled, func() time.Duration { return time.Since(*last.Load()) })
	defer cancel()
	value, err := stuck.Call(ctx, root, stuck.Grace, func() (T, error) { return operation(ctx) })
	if err != nil && errors.Is(context.Cause(ctx), stalled) {
		return value, stalled
	}
	return value, err
}

func (f timedFolder) put(ctx context.Context, name string, body []byte) error {
	_, err := untilStalled(ctx, f.root, f.limit, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, f.folder.put(ctx, name, body)
	})
	return err
}

func (f timedFolder) get(ctx context.Context, name string, limit int64) ([]byte, error) {
	return untilStalled(ctx, f.root, f.limit, func(ctx context.Context) ([]byte, error) {
		return f.folder.get(ctx, name, limit)
	})
}

func (f timedFolder) page(ctx context.Context, prefix, from string) ([]backup.Object, string, error) {
	type page struct {
		objects []backup.Object
		next    string
	}
	p, err := untilStalled(ctx, f.root, f.limit, func(ctx context.Context) (page, error) {
		objects, next, err := f.folder.page(ctx, prefix, from)
		return page{objects, next}, err
	})
	return p.objects, p.next, err
}

func (f timedFolder) remove(ctx context.Context, name string) error {
	_, err := untilStalled(ctx, f.root, f.limit, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, f.folder.remove(ctx, name)
	})
	return err
}
