package backup

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"
)

// Errors of a Store. They are wrapped, so use errors.Is. Other errors are connection problems and can be retried.
var (
	ErrExists     = errors.New("the object already exists")
	ErrNotFound   = errors.New("the object does not exist")
	ErrUnreadable = errors.New("the disk cannot read the object") // retrying does not help
)

// Store holds objects by name. It is safe for concurrent use. Names consist of a-z A-Z 0-9 . _ - with slashes as
// separators.
type Store interface {
	// Put writes a whole object, which is durable once Put returns. It never replaces an object: it returns ErrExists and
	// changes nothing. It does not retain body.
	Put(ctx context.Context, name string, body []byte) error
	// Get reads a whole object, or returns ErrNotFound or ErrUnreadable. The caller owns the result.
	Get(ctx context.Context, name string) ([]byte, error)
	// Stream opens an object for reading, so that it need not be held in memory. A store in a folder returns
	// errors.ErrUnsupported.
	Stream(ctx context.Context, name string) (io.ReadCloser, error)
	// List yields all objects whose names start with prefix, in no particular order. It stops at the first error, in which
	// case the list is incomplete.
	List(ctx context.Context, prefix string) iter.Seq2[Object, error]
	// Delete removes an object. A missing object is not an error.
	Delete(ctx context.Context, name string) error
}

// Object is an object's metadata.
type Object struct {
	Name     string
	Size     int64     // bytes
	Modified time.Time // by the store's clock
}
