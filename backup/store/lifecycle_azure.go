package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
)

// versioned looks for versions in a listing, because the Blob API does not expose the account's setting.
func (b azureBucket) versioned(ctx context.Context, prefix, deleted string) (bool, error) {
	prefix = cmp.Or(deleted, prefix)
	size := int32(pageSize)
	out, err := b.container.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{
		Prefix: &prefix, MaxResults: &size, Include: container.ListBlobsInclude{Versions: true},
	}).NextPage(ctx)
	if err != nil {
		return false, err
	}
	blobs := value(out.Segment).BlobItems
	if len(blobs) == 0 && deleted == "" {
		return false, errors.New("there is no blob to inspect yet")
	}
	return slices.ContainsFunc(blobs, func(o *container.BlobItem) bool { return value(o.VersionID) != "" }), nil
}

func (azureBucket) expiries(context.Context) ([]lifecycleRule, error) {
	return nil, errRulesHidden
}

func (b azureBucket) suggestRule(prefix string) string {
	return fmt.Sprintf(`{"name":"roundtable","enabled":true,"type":"Lifecycle","definition":{`+
		`"filters":{"blobTypes":["blockBlob"],"prefixMatch":[%q]},`+
		`"actions":{"version":{"delete":{"daysAfterCreationGreaterThan":%d}}}}}`, b.name+"/"+prefix, suggestedDays)
}
