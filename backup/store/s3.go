package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"roundtable/backup"
	"roundtable/internal/backoff"
	"roundtable/internal/netfault"
)

// openS3 adds defaults for stores other than Amazon's: with an endpoint, it uses path-style addressing, omits
// Amazon-only checksums, and supplies a default region.
func openS3(ctx context.Context, u *url.URL, prefix string, env *environment, o Options) (driver, error) {
	q := u.Query()
	endpoint := cmp.Or(q.Get("endpoint"), env.get("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"))
	if err := checkEndpoint(endpoint); err != nil { // it may come from the environment
		return nil, problem(BadURL, err, "")
	}
	pathStyle := endpoint != ""
	for _, name := range []string{"use_path_style", "s3ForcePathStyle"} {
		if v := q.Get(name); v != "" {
			pathStyle, _ = strconv.ParseBool(v)
		}
	}
	rt, err := newTransport(o, env.get("AWS_CA_BUNDLE", "SSL_CERT_FILE"))
	if err != nil {
		return nil, problem(TLS, err, "")
	}
	cfg, err := awsConfig(ctx, q, env, endpoint != "", rt)
	if err != nil {
		return nil, err
	}
	client := s3.NewFromConfig(cfg, func(s *s3.Options) {
		if endpoint != "" { // in cfg, it would lose to an S3 endpoint that the host has for other tools
			s.BaseEndpoint = aws.String(endpoint)
		}
		s.UsePathStyle = pathStyle
		if s.RequestChecksumCalculation == aws.RequestChecksumCalculationWhenRequired {
			s.APIOptions = append(s.APIOptions, addContentMD5)
		}
		// callers verify their own checksums, and the library must not write to stderr
		s.DisableLogOutputChecksumValidationSkipped = true
		// send Expect: 100-continue, because a server that rejects a body may just close the connection
		s.ContinueHeaderThresholdBytes = 64 << 10
	})
	bucket := &s3Bucket{client: client, name: &u.Host, encryption: types.ServerSideEncryption(q.Get("ssetype")),
		probePrefix: prefix + backup.CheckObjectPrefix, choosing: make(chan struct{}, 1)}
	if conditions, err := strconv.ParseBool(q.Get("conditional_writes")); err == nil && !conditions {
		bucket.guard.Store(int32(guardUnknown))
	}
	if kms := q.Get("kmskeyid"); kms != "" {
		bucket.kms = &kms
	}
	return &cloud{remote: bucket, prefix: prefix, transport: rt}, nil
}

// s3Bucket is a bucket on S3 or a compatible store.
type s3Bucket struct {
	client     *s3.Client
	name       *string
	encryption types.ServerSideEncryption
	kms        *string

	guard       atomic.Int32  // how overwrites are prevented; of type guard
	choosing    chan struct{} // serializes the test writes in chooseGuard
	probePrefix string        // name prefix of the test objects

	leftMarker atomic.Bool // the last deletion only hid its object behind a delete marker
}

func (b *s3Bucket) read(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	out, err := b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: b.name, Key: &name})
	if err != nil {
		return nil, 0, withPermission("s3:GetObject", err)
	}
	return out.Body, aws.ToInt64(out.ContentLength), nil
}

func (b *s3Bucket) erase(ctx context.Context, name string) error {
	out, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.name, Key: &name})
	if err != nil {
		return withPermission("s3:DeleteObject", err)
	}
	// While versioning is suspended, the marker has the version "null" and replaces the object.
	b.leftMarker.Store(aws.ToBool(out.DeleteMarker) && aws.ToString(out.VersionId) != "null")
	return nil
}

func checkEndpoint(endpoint string) error {
	if endpoint == "" {
		return nil
	}
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https"):
		return errors.New("the endpoint must be http://host:port or https://host")
	case u.User != nil:
		return errors.New("credentials do not belong in the endpoint")
	}
	return nil
}

// s3Codes are S3's error codes that are more specific than their HTTP status.
var s3Codes = map[string]diagnosis{
	"InvalidAccessKeyId":                 {code: Credentials},
	"XAdminUserNotFound":                 {code: Credentials}, // Versity, with status 404
	"InvalidClientTokenId":               {code: Credentials},
	"SignatureDoesNotMatch":              {code: Credentials},
	"InvalidToken":                       {code: Credentials},
	"ExpiredToken":                       {code: Credentials},
	"TokenRefreshRequired":               {code: Credentials},
	"AuthorizationHeaderMalformed":       {code: Region},
	"PermanentRedirect":                  {code: Region},
	"IllegalLocationConstraintException": {code: Region},
	"MovedPermanently":                   {code: Region},
	"InvalidObjectState":                 {code: Unreadable, hint: archivedHint},
	"AccessDenied":                       {code: Permission},
	"AllAccessDisabled":                  {code: Permission},
	"AccountProblem":                     {code: Permission},
	"NoSuchBucket":                       {code: NoBucket},
	"NoSuchKey":                          {code: NotFound},
	"RequestTimeTooSkewed":               {code: Clock},
	"RequestExpired":                     {code: Clock},
	"PreconditionFailed":                 {code: Exists},
	"FileAlreadyExists":                  {code: Exists},                  // Alibaba
	"ConditionalRequestConflict":         {code: Server, temporary: true}, // a concurrent write
	"OperationAborted":                   {code: Server, temporary: true},
	"IDPCommunicationError":              {code: Server, temporary: true}, // the token service's, with status 400
	"SlowDown":                           {code: Throttled, temporary: true},
	"Throttling":                         {code: Throttled, temporary: true},
	"ThrottlingException":                {code: Throttled, temporary: true},
	"RequestLimitExceeded":               {code: Throttled, temporary: true},
	"TooManyRequests":                    {code: Throttled, temporary: true},
	"BandwidthLimitExceeded":             {code: Throttled, temporary: true},
	"RequestTimeout":                     {code: Stalled, temporary: true},
	"IncompleteBody":                     {code: Lost, temporary: true},
	"BadDigest":                          {code: Lost, temporary: true},
	"XAmzContentSHA256Mismatch":          {code: Lost, temporary: true},
	"QuotaExceeded":                      {code: NoSpace},
	"XMinioStorageFull":                  {code: NoSpace},
	"InsufficientStorage":                {code: NoSpace},
	"NotImplemented": {code: Refused, hint: "remove URL parameters that the store does not " +
		"support: ssetype, kmskeyid or request_checksum_calculation"},
}

var expectedRegion = regexp.MustCompile(`expecting '([a-z0-9-]+)'`)

func (*s3Bucket) classify(err error) (diagnosis, bool) {
	switch {
	case errors.Is(err, errVersionExists):
		return diagnosis{code: Exists}, true
	case errors.Is(err, errContended):
		return diagnosis{code: Server, temporary: true, hint: "if this persists, " +
			"delete all but the oldest version of the object"}, true
	case errors.Is(err, errBucketTakenForObject):
		return diagnosis{code: BadURL, hint: "remove the bucket's name from the endpoint: it belongs only after s3://"}, true
	case errors.Is(err, errListingStuck):
		return diagnosis{code: Wrong, hint: "use a store that implements ListObjectsV2"}, true
	case strings.Contains(err.Error(), "checksum did not match: algorithm"): // the library's error type is private
		return diagnosis{code: Unreadable, hint: "the object has changed since it was stored: check the store's disks"}, true
	case errors.Is(err, errUnguarded):
		return diagnosis{code: Replaces,
			hint: "turn on the bucket's versioning, or use a store with conditional writes (If-None-Match)"}, true
	}
	v, ok := diagnoseS3(err)
	answer, answered := errors.AsType[*smithyhttp.ResponseError](err)
	if !answered || answer.Response == nil {
		return v, ok
	}
	v.after = backoff.RetryAfter(answer.Response.Header)
	if v.code == Region {
		region := answer.Response.Header.Get("X-Amz-Bucket-Region")
		if named := expectedRegion.FindStringSubmatch(v.text); region == "" && named != nil {
			region = named[1]
		}
		if region != "" {
			v.hint = "set region=" + region + " in the URL"
		}
	}
	return v, ok
}

// statusError is an error response, in any of the library's types.
type statusError interface {
	error
	HTTPStatusCode() int
}

func diagnoseS3(err error) (diagnosis, bool) {
	text := ""
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		text = api.ErrorCode()
		if api.ErrorMessage() != "" {
			text += ": " + api.ErrorMessage()
		}
		if v, ok := s3Codes[api.ErrorCode()]; ok {
			v.text = text
			return v, true
		}
	}
	if v, ok := diagnoseNetwork(err); ok {
		return v, true
	}
	if answer, ok := errors.AsType[statusError](err); ok { // the store's or a token service's
		if kind := netfault.OfStatus(answer.HTTPStatusCode()); kind.Passes() {
			v := diagnoseKind(kind)
			v.text = text
			return v, true
		}
	}
	if strings.Contains(err.Error(), "failed to refresh cached credentials") || strings.Contains(err.Error(), "get identity") ||
		strings.Contains(err.Error(), "static credentials are empty") {
		return diagnosis{code: Credentials, text: "none were found, or they cannot be refreshed: " + err.Error()}, true
	}
	if answer, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		v := diagnoseStatus(answer.HTTPStatusCode())
		if answer.HTTPStatusCode() == http.StatusMovedPermanently {
			v = diagnosis{code: Region}
		}
		v.text = text
		return v, true
	}
	return diagnosis{}, false
}
