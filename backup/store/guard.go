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

	"roundtable/clock"
)

// guard is how a bucket is kept from replacing an object. A repository rests on that: two processes may make the same repository or the same
// backup at a time, and one that was frozen may go on much later.
type guard int32

const (
	byCondition guard = iota // If-None-Match, as on Amazon
	byHeader                 // Alibaba's own header, which has no effect in a bucket with versions
	byVersion                // a bucket with versions replaces nothing: who finds another's version beside its own takes its own back
	untried                  // the bucket has no conditions; which of the others it has is found out before the first write
)

var (
	errThere     = errors.New("the object already has a version")
	errContended = errors.New("another process is writing the same object")
	errUnguarded = errors.New("the bucket has neither conditional writes nor versioning")
)

func (b *s3Bucket) create(ctx context.Context, name string, body []byte) error {
	for {
		g, err := b.choose(ctx)
		if err != nil {
			return err
		}
		if g == byVersion {
			return b.createVersion(ctx, name, body)
		}
		if _, err = b.put(ctx, name, body, g); g != byCondition || !notImplemented(err) {
			return err
		}
		b.guard.CompareAndSwap(int32(byCondition), int32(untried))
	}
}

// notImplemented reports whether a store refuses a header.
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
		return "", needs("s3:PutObject", err)
	}
	return aws.ToString(out.VersionId), nil
}

// choose returns the bucket's guard, after a trial on an object of its own if need be.
func (b *s3Bucket) choose(ctx context.Context) (guard, error) {
	if g := guard(b.guard.Load()); g != untried {
		return g, nil
	}
	select {
	case b.choosing <- struct{}{}:
		defer func() { <-b.choosing }()
	case <-ctx.Done():
		return untried, context.Cause(ctx)
	}
	if g := guard(b.guard.Load()); g != untried {
		return g, nil
	}
	name := b.trialAt + rand.Text()
	var versions []string
	defer func() { // what is left is removed by a check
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
		known, _ := b.know(err)
		switch {
		case known.code == Exists:
			b.guard.Store(int32(byHeader))
			return byHeader, nil
		case g == byVersion || !notImplemented(err):
			return untried, err
		}
		g = byVersion
	}
	if versions[0] == versions[1] { // none, or the one of a bucket whose versions are suspended
		return untried, errUnguarded
	}
	b.guard.Store(int32(byVersion))
	return byVersion, nil
}

// createVersion writes an object and looks for versions of others before and after it. It succeeds only if its own is alone, which at most one of
// several writers at the same time can find. The oldest version stays until the others have taken theirs back; a reader may get one of those.
func (b *s3Bucket) createVersion(ctx context.Context, name string, body []byte) error {
	there, err := b.versions(ctx, name)
	switch {
	case err != nil:
		return err
	case len(there) == 1:
		return errThere
	case len(there) > 1: // writers were cut off before they took theirs back, or are about to
		for _, newer := range there[:len(there)-1] {
			if err := b.withdraw(ctx, name, newer); err != nil {
				return err
			}
		}
		return errThere
	}
	own, err := b.put(ctx, name, body, byVersion)
	if err != nil {
		return err
	}
	for pause := firstPause / 4; pause < lastPause/4; pause *= 2 {
		there, err := b.versions(ctx, name)
		if err != nil || len(there) == 1 && there[0] == own {
			return err
		}
		if len(there) == 0 || there[len(there)-1] != own {
			if err := b.withdraw(ctx, name, own); err != nil {
				return err
			}
			return errContended
		}
		_ = clock.Sleep(ctx, pause)
	}
	return errContended
}

// withdraw deletes a version that lost. Another writer may have deleted it first, which some stores report as an error.
func (b *s3Bucket) withdraw(ctx context.Context, name, version string) error {
	err := b.eraseVersion(ctx, name, version)
	if err == nil {
		return nil
	}
	if left, listErr := b.versions(ctx, name); listErr == nil && !slices.Contains(left, version) {
		return nil
	}
	return err
}

// versions returns those of an object since it was last deleted, the newest first.
func (b *s3Bucket) versions(ctx context.Context, name string) (ids []string, err error) {
	out, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: b.name, Prefix: &name}) // the object itself comes first
	if err != nil {
		return nil, needs("s3:ListBucketVersions", err)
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
	return needs("s3:DeleteObjectVersion", err)
}
