package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/backup"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
)

// Bucket is an open store. It is safe for concurrent use. Every method returns soon after its context is done.
type Bucket struct {
	url     string // without secrets
	driver  driver
	options Options
	secrets secrets
	unused  []string

	answered atomic.Bool
	checked  atomic.Pointer[string] // the object that the last successful Check deleted
}

var _ backup.Store = (*Bucket)(nil)

// String returns the store's URL without secrets.
func (b *Bucket) String() string { return b.url }

// Unused returns the names in Options.Env that have no effect on this store.
func (b *Bucket) Unused() []string { return b.unused }

// withUnused adds the unused variables to a hint, if they may have caused the problem.
func (b *Bucket) withUnused(code Code, hint string) string {
	if len(b.unused) == 0 || (code != Credentials && code != Permission && code != Region) {
		return hint
	}
	return hint + "; these variables are ignored: " + strings.Join(b.unused, ", ")
}

// Close closes the connections.
func (b *Bucket) Close() error { return b.driver.close() }

// Put writes a complete object, which is durable once Put returns. It returns backup.ErrExists if the object exists.
// After a lost response, it compares the stored object with body to see whether the write succeeded.
func (b *Bucket) Put(ctx context.Context, name string, body []byte) error {
	if err := checkName(name); err != nil {
		return err
	}
	unsure := false // an earlier attempt may have succeeded
	return b.try(ctx, "write "+name, func() error {
		err := b.driver.put(ctx, name, body)
		if err == nil {
			return nil
		}
		v := b.driver.diagnose(err)
		if v.code == Exists && unsure {
			existing, e := b.driver.get(ctx, name, int64(len(body)))
			switch {
			case e == nil && bytes.Equal(existing, body):
				return nil
			case e != nil && b.driver.diagnose(e).temporary:
				return e
			}
		}
		unsure = unsure || v.temporary
		return err
	})
}

// Get reads a complete object, or returns backup.ErrNotFound.
func (b *Bucket) Get(ctx context.Context, name string) (body []byte, err error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	err = b.try(ctx, "read "+name, func() (err error) {
		body, err = b.driver.get(ctx, name, b.options.MaxObject)
		return err
	})
	return body, err
}

// Stream opens an object for reading, without retries. A file:// store returns errors.ErrUnsupported.
func (b *Bucket) Stream(ctx context.Context, name string) (io.ReadCloser, error) {
	c := b.driver.asCloud()
	if c == nil {
		return nil, errors.ErrUnsupported
	}
	if err := checkName(name); err != nil {
		return nil, err
	}
	body, _, err := c.open(ctx, name)
	if err != nil {
		p, _ := b.problem("read "+name, err)
		return nil, p
	}
	return body, nil
}

// List returns all objects whose names begin with the prefix, in no particular order.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return listing(func(from string) (objects []backup.Object, next string, err error) {
		err = b.try(ctx, "list "+prefix, func() (err error) {
			objects, next, err = b.driver.page(ctx, prefix, from)
			return err
		})
		return objects, next, err
	})
}

// Delete removes an object. A missing object is not an error.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	err := b.try(ctx, "delete "+name, func() error { return b.driver.remove(ctx, name) })
	if errors.Is(err, NotFound) {
		return nil
	}
	return err
}

const (
	firstRetryDelay = 250 * time.Millisecond
	maxRetryDelay   = 15 * time.Second
	maxRetryAfter   = time.Minute // caps the delay that a store can request
)

// try retries an operation until it succeeds, fails permanently, or times out. It backs off exponentially, with jitter
// so that clients do not retry in lockstep.
func (b *Bucket) try(ctx context.Context, op string, do func() error) error {
	var since time.Time // time of the first failure
	delays := backoff.Backoff{First: firstRetryDelay, Max: maxRetryDelay}
	for {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("%s: %s: %w", b.url, op, context.Cause(ctx))
		}
		err := do()
		if err == nil {
			b.answered.Store(true)
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s: %s: %w", b.url, op, context.Cause(ctx))
		}
		p, v := b.problem(op, err)
		if since.IsZero() {
			since = time.Now()
		}
		pause := delays.Next()
		wait := max(pause/2, min(v.after, maxRetryAfter)) + rand.N(pause/2)
		retryTimeout := b.options.Patience
		if b.answered.Load() {
			retryTimeout = b.options.Outage
		}
		if !v.temporary || time.Since(since)+wait > retryTimeout {
			return p
		}
		if b.options.Retry != nil {
			b.options.Retry(Retry{What: op, Err: p, Pause: wait})
		}
		_ = clock.Sleep(ctx, wait)
	}
}

func (b *Bucket) problem(op string, err error) (*Problem, diagnosis) {
	v := b.driver.diagnose(err)
	text := v.text
	if text == "" {
		text = err.Error()
	}
	p := problem(v.code, &maskedError{b.secrets.mask(text), err}, "%s: %s", b.url, op)
	if v.hint != "" {
		p.Hint = v.hint
	}
	p.Hint = b.withUnused(p.Code, p.Hint)
	return p, v
}
