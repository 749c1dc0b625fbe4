package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
)

func (b *s3Bucket) versioned(ctx context.Context, _, deleted string) (bool, error) {
	if b.leftMarker.Load() || guard(b.guard.Load()) == byVersion {
		return true, nil
	}
	out, err := b.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: b.name})
	switch {
	case err == nil:
		return out.Status == types.BucketVersioningStatusEnabled, nil
	case deleted != "": // the deletion left no delete marker
		return false, nil
	}
	return false, withPermission("s3:GetBucketVersioning", err)
}

func (b *s3Bucket) expiries(ctx context.Context) ([]lifecycleRule, error) {
	out, err := b.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: b.name})
	api, refused := errors.AsType[smithy.APIError](err)
	switch {
	case refused && api.ErrorCode() == "NoSuchLifecycleConfiguration":
		return nil, nil
	case notImplemented(err), err == nil && len(out.Rules) == 0: // real S3 never returns an empty rule list
		return nil, errRulesHidden
	case err != nil:
		return nil, withPermission("s3:GetLifecycleConfiguration", err)
	}
	var rules []lifecycleRule
	for i, r := range out.Rules {
		name := fmt.Sprintf("lifecycle rule %d", i+1)
		if value(r.ID) != "" {
			name = fmt.Sprintf("lifecycle rule %.80q", *r.ID)
		}
		rules = append(rules, s3Expiries(name, r)...)
	}
	return rules, nil
}

// onlineClasses are the storage classes whose objects can be read immediately.
var onlineClasses = []types.TransitionStorageClass{
	types.TransitionStorageClassStandardIa, types.TransitionStorageClassOnezoneIa,
	types.TransitionStorageClassIntelligentTiering, types.TransitionStorageClassGlacierIr,
}

func s3Expiries(name string, r types.LifecycleRule) (rules []lifecycleRule) {
	action := value(r.NoncurrentVersionExpiration)
	filter := value(r.Filter)
	and := value(filter.And)
	tagged := filter.Tag != nil || len(and.Tags) > 0 // our objects have no tags
	selective := value(filter.ObjectSizeGreaterThan) > 0 || value(filter.ObjectSizeLessThan) > 0 ||
		value(and.ObjectSizeGreaterThan) > 0 || value(and.ObjectSizeLessThan) > 0
	// An object is written only once, so a rule that keeps the newest noncurrent versions keeps them all.
	keepsNewest := value(action.NewerNoncurrentVersions) > 0
	if r.Status != types.ExpirationStatusEnabled || tagged {
		return nil
	}
	legacy := value(r.Prefix) //nolint:staticcheck // stores return a rule in the form in which it was set
	prefix := cmp.Or(value(filter.Prefix), value(and.Prefix), legacy)
	if action.NoncurrentDays != nil && !keepsNewest && !selective {
		rules = append(rules, lifecycleRule{prefix: prefix, days: int(*action.NoncurrentDays)})
	}
	if e := value(r.Expiration); value(e.Days) > 0 || e.Date != nil {
		rules = append(rules, lifecycleRule{prefix: prefix, danger: name + " expires current objects"})
	}
	for _, t := range r.Transitions {
		if !slices.Contains(onlineClasses, t.StorageClass) {
			danger := fmt.Sprintf("%s archives current objects in %.40q", name, t.StorageClass)
			rules = append(rules, lifecycleRule{prefix: prefix, danger: danger})
		}
	}
	return rules
}

func (*s3Bucket) suggestRule(prefix string) string {
	return fmt.Sprintf(`{"Status":"Enabled","Filter":{"Prefix":%q},"NoncurrentVersionExpiration":`+
		`{"NoncurrentDays":%d},"Expiration":{"ExpiredObjectDeleteMarker":true}}`, prefix, suggestedDays)
}
