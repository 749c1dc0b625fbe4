package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"roundtable/backup"
	"roundtable/internal/backoff"
)

func openAzure(u *url.URL, prefix string, env *environment, o Options) (driver, error) {
	rt, err := newTransport(o, env.get("SSL_CERT_FILE"))
	if err != nil {
		return nil, problem(TLS, err, "")
	}
	client, err := azureContainer(u, env, rt)
	if err != nil {
		return nil, err
	}
	return &cloud{remote: azureBucket{client, u.Host}, prefix: prefix, transport: rt}, nil
}

type azureBucket struct {
	container *container.Client
	name      string
}

func (b azureBucket) create(ctx context.Context, name string, body []byte) error {
	anyETag := azcore.ETagAny
	_, err := b.container.NewBlockBlobClient(name).Upload(ctx, streaming.NopCloser(bytes.NewReader(body)), &blockblob.UploadOptions{
		AccessConditions: &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: &anyETag}},
	})
	return withPermission("blobs/write (in a shared access signature: create)", err)
}

func (b azureBucket) read(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	out, err := b.container.NewBlobClient(name).DownloadStream(ctx, nil)
	if err != nil {
		return nil, 0, withPermission("blobs/read", err)
	}
	return out.Body, value(out.ContentLength), nil
}

func (b azureBucket) list(ctx context.Context, prefix, from string) (objects []backup.Object, next string, err error) {
	size := int32(pageSize)
	options := &container.ListBlobsFlatOptions{
		Prefix: &prefix, MaxResults: &size, Include: container.ListBlobsInclude{Metadata: true},
	}
	if from != "" {
		options.Marker = &from
	}
	out, err := b.container.NewListBlobsFlatPager(options).NextPage(ctx)
	if err != nil {
		return nil, "", withPermission("blobs/read (in a shared access signature: list)", err)
	}
	if out.Segment == nil {
		return nil, "", errors.New("the response is not a valid listing")
	}
	for _, o := range out.Segment.BlobItems {
		if isAzureDirectory(o) {
			continue
		}
		object := backup.Object{Name: value(o.Name)}
		if o.Properties != nil {
			object.Size, object.Modified = value(o.Properties.ContentLength), value(o.Properties.LastModified)
		}
		objects = append(objects, object)
	}
	return objects, value(out.NextMarker), nil
}

// isAzureDirectory recognizes the directories of a hierarchical namespace, which are listed as blobs and remain after
// their files are deleted.
func isAzureDirectory(o *container.BlobItem) bool {
	return strings.EqualFold(value(o.Metadata["hdi_isfolder"]), "true")
}

func (b azureBucket) erase(ctx context.Context, name string) error {
	_, err := b.container.NewBlobClient(name).Delete(ctx, nil)
	return withPermission("blobs/delete", err)
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// azureCodes are Azure's error codes that are more specific than their HTTP status.
var azureCodes = map[bloberror.Code]diagnosis{
	bloberror.AuthenticationFailed:            {code: Credentials},
	bloberror.NoAuthenticationInformation:     {code: Credentials},
	bloberror.InvalidAuthenticationInfo:       {code: Credentials},
	bloberror.AuthorizationFailure:            {code: Permission},
	bloberror.AuthorizationPermissionMismatch: {code: Permission},
	bloberror.InsufficientAccountPermissions:  {code: Permission},
	bloberror.AuthorizationSourceIPMismatch:   {code: Permission},
	bloberror.AccountIsDisabled:               {code: Permission},
	bloberror.ContainerNotFound:               {code: NoBucket},
	bloberror.ContainerBeingDeleted:           {code: NoBucket},
	bloberror.ContainerDisabled:               {code: NoBucket},
	bloberror.BlobNotFound:                    {code: NotFound},
	bloberror.ResourceNotFound:                {code: NoBucket},
	bloberror.BlobAlreadyExists:               {code: Exists},
	bloberror.ConditionNotMet:                 {code: Exists},
	// returned if a shared access signature permits create but not write
	bloberror.UnauthorizedBlobOverwrite: {code: Exists},
	bloberror.ServerBusy:                {code: Throttled, temporary: true},
	bloberror.OperationTimedOut:         {code: Server, temporary: true},
	bloberror.InternalError:             {code: Server, temporary: true},
	bloberror.MD5Mismatch:               {code: Lost, temporary: true},
	bloberror.BlobImmutableDueToPolicy: {code: Permission, hint: "remove the container's immutability policy: " +
		"expired backups must be deleted"},
	bloberror.BlobArchived: {code: Unreadable, hint: archivedHint},
	bloberror.BlobBeingRehydrated: {code: Unreadable, hint: "wait until the blob is rehydrated, " +
		"which takes hours, and remove the rule that archived it"},
	bloberror.SnapshotsPresent: {code: Refused, hint: "delete the blob's snapshots, " +
		"and do not take snapshots of a repository's blobs"},
	bloberror.LeaseIDMissing: {code: Refused, hint: "the blob is leased: break the lease"},
}

func (azureBucket) classify(err error) (diagnosis, bool) {
	if answer, ok := errors.AsType[*azcore.ResponseError](err); ok {
		v, found := azureCodes[bloberror.Code(answer.ErrorCode)]
		if !found {
			v = diagnoseStatus(answer.StatusCode)
		}
		v.text = cmp.Or(answer.ErrorCode, strconv.Itoa(answer.StatusCode))
		if answer.RawResponse != nil {
			v.after = backoff.RetryAfter(answer.RawResponse.Header)
		}
		return v, true
	}
	return classifyAzureSignIn(err)
}
