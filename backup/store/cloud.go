package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"roundtable/backup"
)

var errTooBig = errors.New("larger than allowed")

// pageSize is the number of objects per request.
const pageSize = 1000

// remote wraps a provider's bucket API. Each call is one request, and uses full object names.
type remote interface {
	lifecycle
	create(ctx context.Context, name string, body []byte) error // only if it does not exist
	read(ctx context.Context, name string) (body io.ReadCloser, size int64, err error)
	// list returns one page of objects, starting at from; next is "" on the last page.
	list(ctx context.Context, prefix, from string) (objects []backup.Object, next string, err error)
	erase(ctx context.Context, name string) error
	classify(err error) (v diagnosis, ok bool) // interprets the API's errors
}

// cloud stores objects below a prefix of a bucket.
type cloud struct {
	remote
	prefix    string
	transport *transport
}

func (c *cloud) put(ctx context.Context, name string, body []byte) error {
	return c.wrapNoBucket(c.create(ctx, c.prefix+name, body))
}

// errNoBucket replaces "not found" for a write or a listing, where only the bucket can be missing.
var errNoBucket = errors.New("the bucket does not exist")

func (c *cloud) wrapNoBucket(err error) error {
	if err != nil && c.diagnose(err).code == NotFound {
		return fmt.Errorf("%w: %w", errNoBucket, err)
	}
	return err
}

var (
	errNotListed = errors.New("it is not in the listing")
	errListed    = errors.New("the answer is 404, but the object is in the listing")
)

// confirmMissing explains the failure of a request for an object. A proxy without a route answers every request with a
// plain 404, as some stores do for a missing object. So that answer counts only if a listing agrees.
func (c *cloud) confirmMissing(ctx context.Context, name string, err error) error {
	if err == nil || !c.diagnose(err).plain404 {
		return err
	}
	objects, _, err := c.page(ctx, name, "")
	if err != nil {
		return err
	}
	if slices.ContainsFunc(objects, func(o backup.Object) bool { return o.Name == name }) {
		return errListed
	}
	return errNotListed
}

func (c *cloud) open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error) {
	body, size, err = c.read(ctx, c.prefix+name)
	return body, size, c.confirmMissing(ctx, name, err)
}

func (c *cloud) get(ctx context.Context, name string, limit int64) ([]byte, error) {
	r, size, err := c.open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if size > limit {
		return nil, fmt.Errorf("%d bytes: %w", size, errTooBig)
	}
	// Allocate MinRead extra bytes, so that EOF is detected without growing the buffer.
	body := bytes.NewBuffer(make([]byte, 0, max(size, 0)+bytes.MinRead))
	if _, err := body.ReadFrom(io.LimitReader(r, limit+1)); err != nil {
		return nil, err
	}
	if int64(body.Len()) > limit {
		return nil, fmt.Errorf("over %d bytes: %w", limit, errTooBig)
	}
	return body.Bytes(), nil
}

func (c *cloud) page(ctx context.Context, prefix, from string) ([]backup.Object, string, error) {
	all, next, err := c.list(ctx, c.prefix+prefix, from)
	if err != nil {
		return nil, "", c.wrapNoBucket(err)
	}
	var objects []backup.Object
	for _, o := range all {
		o.Name = strings.TrimPrefix(o.Name, c.prefix)
		if validName(o.Name) { // other names are folder markers, which Roundtable did not write
			objects = append(objects, o)
		}
	}
	return objects, next, nil
}

func (c *cloud) remove(ctx context.Context, name string) error {
	return c.confirmMissing(ctx, name, c.erase(ctx, c.prefix+name))
}

func (c *cloud) diagnose(err error) diagnosis {
	switch {
	case errors.Is(err, errTooBig):
		return diagnosis{code: TooBig}
	case errors.Is(err, errNotListed):
		return diagnosis{code: NotFound}
	case errors.Is(err, errListed):
		return diagnosis{code: Server, temporary: true}
	}
	v, ok := c.classify(err)
	if errors.Is(err, errNoBucket) {
		v.code = NoBucket
	}
	if !ok {
		v, ok = diagnoseNetwork(err)
	}
	if !ok {
		v.code = Refused
	}
	if v.code == Permission && v.hint == "" {
		v.hint = permissionHint(err, v.text)
	}
	return c.transport.blameClockSkew(v)
}

func (c *cloud) asCloud() *cloud { return c }

func (c *cloud) close() error {
	c.transport.closeIdle()
	return nil
}
