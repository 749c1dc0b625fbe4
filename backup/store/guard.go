package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"roundtable/internal/backoff"
	"roundtable/internal/clock"
)

// guard is the mechanism that keeps a bucket from replacing an object. A repository depends on this: two processes may
// create the same repository or backup concurrently, and a frozen process may resume much later.
type guard int32

const (
	byCondition  guard = iota // If-None-Match, as on Amazon
	byHeader                  // Alibaba's own header, which has no effect in a versioned bucket
	byVersion                 // versioning: a writer that finds another writer's version deletes its own
	guardUnknown              // no conditional writes; the other guards are probed before the first write
)

var (
	errVersionExists = errors.New("the object already has a version")
	errContended     = errors.New("another process is writing the same object")
	errUnguarded     = errors.New("the bucket has neither conditional writes nor versioning")
)

func (b *s3Bucket) create(ctx context.Context, name string, body []byte) error {
	for {
		g, err := b.chooseGuard(ctx)
		if err != nil {
			return err
		}
		if g == byVersion {
			return b.createVersion(ctx, name, body)
		}
		if _, err = b.put(ctx, name, body, g); g != byCondition || !notImplemented(err) {
			return err
		}
		b.guard.CompareAndSwap(int32(byCondition), int32(guardUnknown))
	}
}

// notImplemented reports whether a store rejected a header.
func notImplemented(err error) bool {
	api, ok := errors.AsType[smithy.APIError](err)
	return ok && api.ErrorCode() == "NotImplemented"
}

func (b *s3Bucket) put(ctx context.Context, name string, body []byte, g guard) (version string, err error) {
	in := &s3.PutObjectInput{
		Bucket: b.name, Key: &name, Body: bytes.NewReader(body), ContentLength: aws.Int64(int64(len(body))),
		ContentType: aws.String("application/octet-stream"), ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kms,
	}
	var options []func(*s3.Options)
	switch g {
	case byCondition:
		in.IfNoneMatch = aws.String("*")
	case byHeader:
		options = append(options, s3.WithAPIOptions(smithyhttp.SetHeaderValue("x-oss-forbid-overwrite", "true")))
	}
	out, err := b.client.PutObject(ctx, in, options...)
	if err != nil {
		return "", withPermission("s3:PutObject", err)
	}
	return aws.ToString(out.VersionId), nil
}

// chooseGuard returns the bucket's guard, probing for it with a test object if necessary.
func (b *s3Bucket) chooseGuard(ctx context.Context) (guard, error) {
	if g := guard(b.guard.Load()); g != guardUnknown {
		return g, nil
	}
	select {
	case b.choosing <- struct{}{}:
		defer func() { <-b.choosing }()
	case <-ctx.Done():
		return guardUnknown, context.Cause(ctx)
	}
	if g := guard(b.guard.Load()); g != guardUnknown {
		return g, nil
	}
	name := b.probePrefix + rand.Text()
	var versions []string
	defer func() { // Check removes any leftovers
		for _, v := range versions {
			_ = b.eraseVersion(ctx, name, v)
		}
	}()
	for g := byHeader; len(versions) < 2; {
		v, err := b.put(ctx, name, []byte("roundtable was here"), g)
		if err == nil {
			versions = append(versions, v)
			continue
		}
		known, _ := b.classify(err)
		switch {
		case known.code == Exists:
			b.guard.Store(int32(byHeader))
			return byHeader, nil
		case g == byVersion || !notImplemented(err):
			return guardUnknown, err
		}
		g = byVersion
	}
	if versions[0] == versions[1] { // versioning is off or suspended
		return guardUnknown, errUnguarded
	}
	b.guard.Store(int32(byVersion))
	return byVersion, nil
}

// createVersion writes an object, and checks for other versions before and after. It succeeds only if it finds no
// version but its own, which can be true for at most one concurrent writer. The oldest version wins and the other
// writers delete theirs; until they do, a reader may get a losing version.
func (b *s3Bucket) createVersion(ctx context.Context, name string, body []byte) error {
	existing, err := b.versions(ctx, name)
	switch {
	case err != nil:
		return err
	case len(existing) == 1:
		return errVersionExists
	case len(existing) > 1: // other writers will withdraw their versions, or were interrupted before they could
		for _, newer := range existing[:len(existing)-1] {
			if err := b.withdraw(ctx, name, newer); err != nil {
				return err
			}
		}
		return errVersionExists
	}
	own, err := b.put(ctx, name, body, byVersion)
	if err != nil {
		return err
	}
	delays := backoff.Backoff{First: firstRetryDelay / 4, Max: maxRetryDelay / 4}
	for pause := delays.Next(); pause < delays.Max; pause = delays.Next() {
		existing, err := b.versions(ctx, name)
		if err != nil || (len(existing) == 1 && existing[0] == own) {
			return err
		}
		if len(existing) == 0 || existing[len(existing)-1] != own {
			if err := b.withdraw(ctx, name, own); err != nil {
				return err
			}
			return errContended
		}
		_ = clock.Sleep(ctx, pause)
	}
	return errContended
}

// withdraw deletes a version that lost the race. Another writer may have deleted it first, which some stores report as
// an error.
func (b *s3Bucket) withdraw(ctx context.Context, name, version string) error {
	err := b.eraseVersion(ctx, name, version)
	if err == nil {
		return nil
	}
	if remaining, listErr := b.versions(ctx, name); listErr == nil && !slices.Contains(remaining, version) {
		return nil
	}
	return err
}

// versions returns an object's versions since it was last deleted, newest first.
func (b *s3Bucket) versions(ctx context.Context, name string) (ids []string, err error) {
	// the exact name sorts first among the keys with this prefix
	out, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: b.name, Prefix: &name})
	if err != nil {
		return nil, withPermission("s3:ListBucketVersions", err)
	}
	var deleted time.Time
	for _, m := range out.DeleteMarkers {
		if at := aws.ToTime(m.LastModified); aws.ToString(m.Key) == name && at.After(deleted) {
			deleted = at
		}
	}
	for _, v := range out.Versions {
		if aws.ToString(v.Key) == name && (aws.ToBool(v.IsLatest) || aws.ToTime(v.LastModified).After(deleted)) {
			ids = append(ids, aws.ToString(v.VersionId))
		}
	}
	return ids, nil
}

func (b *s3Bucket) eraseVersion(ctx context.Context, name, version string) error {
	in := &s3.DeleteObjectInput{Bucket: b.name, Key: &name}
	if version != "" {
		in.VersionId = &version
	}
	_, err := b.client.DeleteObject(ctx, in)
	return withPermission("s3:DeleteObjectVersion", err)
}
