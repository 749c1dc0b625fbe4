// Package store stores the objects of a repository: in a folder, on S3 or a compatible store, on Google Storage, or on
// Azure.
//
// It provides conditional writes, so that no object is ever replaced; bandwidth limits; stall detection; retries of
// temporary errors only; and errors with hints. It does not interpret objects, and holds only the one being transferred
// in memory. It deletes nothing on its own except unfinished files left by dead processes. Errors never contain
// secrets. Read bucket.go first, then file.go as a sample driver.
package store

import (
	"context"
	"fmt"
	"iter"
	"net/url"
	"path"
	"strings"
	"time"

	"roundtable/backup"
)

// Options configure a store. The zero value is suitable for most uses.
type Options struct {
	Env      []string      // NAME=value variables for this store only; they take precedence over the process's environment
	Limits   *Limits       // may be shared by several stores; nil: none
	Stall    time.Duration // time without data after which a transfer is aborted and retried; 0: 1 min
	Patience time.Duration // how long temporary errors are retried; 0: 2 min, negative: not at all
	// Outage replaces Patience as the retry limit once the store has responded, because the URL is then known to be
	// right and giving up would waste progress. 0: the same as Patience.
	Outage    time.Duration
	MaxObject int64       // bytes; Get refuses larger objects; 0: 1 GiB
	Retry     func(Retry) // called before each retry, on the retrying goroutine; nil: ignored
}

// Retry describes an upcoming retry.
type Retry struct {
	What  string        // the failed operation
	Err   error         // a *Problem
	Pause time.Duration // the delay before the retry
}

// driver implements one kind of store. It returns its library's errors, which diagnose interprets.
type driver interface {
	put(ctx context.Context, name string, body []byte) error
	get(ctx context.Context, name string, limit int64) ([]byte, error)
	// page lists one page of objects, starting at the cursor from; next is "" on the last page.
	page(ctx context.Context, prefix, from string) (objects []backup.Object, next string, err error)
	remove(ctx context.Context, name string) error
	diagnose(err error) diagnosis
	close() error
	// asCloud returns nil for a folder, which streams no objects, has no lifecycle rules and throttles no transfers.
	asCloud() *cloud
}

type diagnosis struct {
	code      Code
	temporary bool
	hint      string        // overrides the code's default hint; may be ""
	text      string        // overrides the error's message; may be ""
	after     time.Duration // the delay that the store asks for; 0: none
	plain404  bool          // the answer has the status 404, but no error of the store's API
}

// Open opens the store at a URL:
//
//	file:///folder               create_dir=true makes the folder;
//	                             readable_by=group or all lets other users read new files
//	s3://bucket/prefix           region, endpoint (http or https), s3ForcePathStyle (true if there is an endpoint),
//	                             profile, role, anonymous, ssetype, kmskeyid,
//	                             request_checksum_calculation, response_checksum_validation,
//	                             conditional_writes (false for a store that ignores If-None-Match)
//	gs://bucket/prefix           endpoint (of an emulator; as STORAGE_EMULATOR_HOST), anonymous
//	azblob://container/prefix    storage_account, domain, protocol, localemu
//
// It sends no requests except those needed to find credentials. Close the bucket after use.
func Open(ctx context.Context, raw string, o Options) (*Bucket, error) {
	if o.Stall <= 0 {
		o.Stall = time.Minute
	}
	if o.Patience == 0 {
		o.Patience = 2 * time.Minute
	}
	o.Outage = max(o.Outage, o.Patience)
	if o.MaxObject <= 0 {
		o.MaxObject = 1 << 30
	}
	b := &Bucket{url: Mask(raw), options: o, secrets: newSecrets(o.Env)}
	u, prefix, err := parse(raw)
	if err != nil {
		return nil, err
	}
	env := newEnvironment(o.Env)
	b.driver, err = openDriver(ctx, u, prefix, env, o)
	b.unused = env.unused()
	if err != nil {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("open %s: %w", b.url, context.Cause(ctx))
		}
		if p, ok := err.(*Problem); ok { //nolint:errorlint // one of our own, not wrapped
			p.Message, p.Hint = b.url, b.withUnused(p.Code, p.Hint)
			if p.Err != nil {
				p.Err = &maskedError{b.secrets.mask(p.Err.Error()), p.Err}
			}
			return nil, p
		}
		p := problem(Credentials, &maskedError{b.secrets.mask(err.Error()), err}, "%s", b.url)
		p.Hint = b.withUnused(p.Code, p.Hint)
		return nil, p
	}
	return b, nil
}

func openDriver(ctx context.Context, u *url.URL, prefix string, env *environment, o Options) (driver, error) {
	switch u.Scheme {
	case "s3":
		return openS3(ctx, u, prefix, env, o)
	case "gs":
		return openGCS(ctx, u, prefix, env, o)
	case "azblob":
		return openAzure(u, prefix, env, o)
	}
	return openTimedFolder(ctx, u, o)
}

// prefixOf returns the prefix of all object names, which is empty or ends with a slash.
func prefixOf(u *url.URL) (string, error) {
	p := strings.Trim(u.Path, "/")
	if p == "" {
		return "", nil
	}
	if path.Clean(p) != p || strings.HasPrefix(p, "..") {
		return "", fmt.Errorf("its path has empty, . or .. parts")
	}
	return p + "/", nil
}

func checkName(name string) error {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/"
	wrong := func(r rune) bool { return !strings.ContainsRune(letters, r) }
	if name == "" || len(name) > 500 || strings.ContainsFunc(name, wrong) {
		return fmt.Errorf("%.120q is not a valid object name: use only a-z A-Z 0-9 . _ - and slashes", name)
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == "" || strings.HasPrefix(part, ".") {
			return fmt.Errorf("%.120q is not a valid object name: no part of it may be empty or begin with a dot", name)
		}
	}
	return nil
}

func validName(name string) bool { return checkName(name) == nil }

func listing(page func(from string) ([]backup.Object, string, error)) iter.Seq2[backup.Object, error] {
	return func(yield func(backup.Object, error) bool) {
		from := ""
		for {
			objects, next, err := page(from)
			if err != nil {
				yield(backup.Object{}, err)
				return
			}
			for _, o := range objects {
				if !yield(o, nil) {
					return
				}
			}
			if next == "" {
				return
			}
			from = next
		}
	}
}
