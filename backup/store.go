package backup

import (
	"context"
	"errors"
	"iter"
	"time"
)

// Errors of a Store; wrapped, for errors.Is. Other errors are about the connection to the store, and may be retried.
var (
	ErrExists     = errors.New("the object already exists")
	ErrNotFound   = errors.New("the object does not exist")
	ErrUnreadable = errors.New("the disk cannot read the object") // a retry gets the same
)

// Store keeps objects by name. It is safe for concurrent use. Names are made of a-z A-Z 0-9 . _ - and slashes between.
type Store interface {
	// Put writes a whole object; it lasts once Put returns. It never replaces one: ErrExists, and nothing was changed. The body
	// is the caller's again when Put returns.
	Put(ctx context.Context, name string, body []byte) error
	// Get reads a whole object: ErrNotFound, ErrUnreadable. What it returns is the caller's.
	Get(ctx context.Context, name string) ([]byte, error)
	// List shows all objects whose name begins with the prefix, in no certain order. It ends with the first error, and then
	// the list is incomplete.
	List(ctx context.Context, prefix string) iter.Seq2[Object, error]
	// Delete removes an object. One that is gone already is no error.
	Delete(ctx context.Context, name string) error
}

// Object is an object's metadata.
type Object struct {
	Name     string
	Size     int64     // bytes
	Modified time.Time // by the store's clock
}
