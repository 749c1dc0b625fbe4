package store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
)

// addContentMD5 adds Content-MD5, the only checksum that all S3 stores support, to uploads. A bucket with a default
// retention period rejects uploads without a checksum. The library's own middleware would skip empty objects.
func addContentMD5(stack *middleware.Stack) error {
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("ContentMD5", func(
		ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		if put, ok := in.Parameters.(*s3.PutObjectInput); ok && put.ContentMD5 == nil {
			if err := setContentMD5(put); err != nil {
				return middleware.InitializeOutput{}, middleware.Metadata{}, err
			}
		}
		return next.HandleInitialize(ctx, in)
	}), middleware.Before)
}

func setContentMD5(put *s3.PutObjectInput) error {
	body, ok := put.Body.(io.ReadSeeker)
	if !ok {
		return nil
	}
	sum := md5.New()
	if _, err := io.Copy(sum, body); err != nil {
		return err
	}
	put.ContentMD5 = aws.String(base64.StdEncoding.EncodeToString(sum.Sum(nil)))
	_, err := body.Seek(0, io.SeekStart)
	return err
}
