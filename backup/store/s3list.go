package store

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"roundtable/backup"
)

// The cursor of a listing is one of these prefixes, followed by its value.
const (
	cursorToken = "token:" // the server's continuation token
	cursorAfter = "after:" // the last name, for a server that sends no token
)

var errListingStuck = errors.New("the listing is incomplete, and the store does not send the rest")

// errBucketTakenForObject is the result of an endpoint that already names a bucket, in its host or its path. Objects can
// be written and read there, below a folder with the bucket's name, but they cannot be listed.
var errBucketTakenForObject = errors.New("the store took the bucket's name for an object's, and answered NoSuchKey")

func (b *s3Bucket) list(ctx context.Context, prefix, from string) (objects []backup.Object, next string, err error) {
	in := &s3.ListObjectsV2Input{Bucket: b.name, Prefix: &prefix, MaxKeys: aws.Int32(pageSize)}
	if token, ok := strings.CutPrefix(from, cursorToken); ok {
		in.ContinuationToken = &token
	}
	var options []func(*s3.Options)
	if name, ok := strings.CutPrefix(from, cursorAfter); ok {
		in.StartAfter = &name
		options = append(options, s3.WithAPIOptions(addMarker(name)))
	}
	out, err := b.client.ListObjectsV2(ctx, in, options...)
	if api, ok := errors.AsType[smithy.APIError](err); ok && api.ErrorCode() == "NoSuchKey" {
		return nil, "", errBucketTakenForObject
	}
	if err != nil {
		return nil, "", withPermission("s3:ListBucket", err)
	}
	for _, o := range out.Contents {
		objects = append(objects, backup.Object{
			Name: aws.ToString(o.Key), Size: aws.ToInt64(o.Size), Modified: aws.ToTime(o.LastModified),
		})
	}
	if in.StartAfter != nil && len(objects) > 0 && objects[0].Name <= *in.StartAfter {
		return nil, "", errListingStuck
	}
	switch token := aws.ToString(out.NextContinuationToken); {
	case token != "":
		return objects, cursorToken + token, nil
	case !aws.ToBool(out.IsTruncated):
		return objects, "", nil
	case len(objects) == 0:
		return nil, "", errListingStuck
	}
	return objects, cursorAfter + objects[len(objects)-1].Name, nil
}

// addMarker adds the parameter by which the first version of the listing API continues after a name. A server that
// knows only that version ignores start-after.
func addMarker(name string) func(*middleware.Stack) error {
	add := func(
		ctx context.Context, in middleware.BuildInput, next middleware.BuildHandler,
	) (middleware.BuildOutput, middleware.Metadata, error) {
		if req, ok := in.Request.(*smithyhttp.Request); ok {
			req.URL.RawQuery += "&marker=" + url.QueryEscape(name)
		}
		return next.HandleBuild(ctx, in)
	}
	return func(stack *middleware.Stack) error {
		return stack.Build.Add(middleware.BuildMiddlewareFunc("Marker", add), middleware.After)
	}
}
