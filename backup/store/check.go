package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"roundtable/backup"
)

// Check tests everything a repository needs: it writes an object, checks that overwriting it is refused, then reads,
// lists and deletes it. It retries only briefly. It also deletes objects that earlier checks left behind, for example
// because they lacked delete permission.
func (b *Bucket) Check(ctx context.Context) error {
	quick := b.withShortRetries()
	name := backup.NewCheckObjectName()
	body := []byte("roundtable was here: " + rand.Text())
	if err := quick.Put(ctx, name, body); err != nil {
		return err
	}
	leftovers, err := quick.checkObject(ctx, name, body)
	if e := quick.Delete(ctx, name); e != nil {
		if err == nil && errors.Is(e, Permission) {
			p, _ := errors.AsType[*Problem](e)
			p.Hint = "expired backups could never be deleted: " + p.Hint + "; " + name + " was left behind"
		}
		return errors.Join(err, e)
	}
	if err != nil {
		return err
	}
	if _, err := quick.Get(ctx, name); !errors.Is(err, NotFound) {
		if err == nil {
			err = problem(Wrong, errors.New("a deleted object can still be read"), "%s: read %s", b.url, name)
		}
		return err
	}
	for _, name := range leftovers {
		_ = quick.Delete(ctx, name) // a leftover does no harm
	}
	b.checked.Store(&name)
	return nil
}

// withShortRetries returns a view of the store that retries only briefly.
func (b *Bucket) withShortRetries() *Bucket {
	quick := &Bucket{url: b.url, driver: b.driver, options: b.options, secrets: b.secrets}
	quick.options.Patience = min(b.options.Patience, 3*time.Second)
	quick.options.Outage = quick.options.Patience
	return quick
}

// checkObject tests overwriting, reading and listing an object, and returns leftovers of earlier checks.
func (b *Bucket) checkObject(ctx context.Context, name string, body []byte) (leftovers []string, err error) {
	other := append(bytes.Clone(body), '.')
	if err := b.Put(ctx, name, other); err == nil {
		return nil, problem(Replaces, nil, "%s: write %s", b.url, name)
	} else if !errors.Is(err, Exists) {
		return nil, fmt.Errorf("test whether the store rejects overwrites: %w", err)
	}
	got, err := b.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(got, body) {
		return nil, problem(Wrong, nil, "%s: read %s", b.url, name)
	}
	var own *backup.Object
	var others []backup.Object
	for o, err := range b.List(ctx, backup.CheckObjectPrefix) {
		if err != nil {
			return nil, err
		}
		if o.Name == name && o.Size == int64(len(body)) {
			own = &o
		} else {
			others = append(others, o)
		}
	}
	if own == nil {
		return nil, problem(Wrong, errors.New("the new object is missing from the listing"), "%s: list %s",
			b.url, backup.CheckObjectPrefix)
	}
	for _, o := range others {
		old := own.Modified.Sub(o.Modified) > backup.CheckObjectAbandonedAfter
		if old && backup.IsCheckObject(o.Name) {
			leftovers = append(leftovers, o.Name)
		}
	}
	return leftovers, nil
}
