package store

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

// maxGCSMetadata limits the size of a bucket's settings, in bytes.
const maxGCSMetadata = 4 << 20

// gcsSettings is the part of a bucket's resource that concerns deleted objects.
type gcsSettings struct {
	Versioning struct{ Enabled bool }
	Lifecycle  struct{ Rule []gcsRule }
}

type gcsRule struct {
	Action    struct{ Type, StorageClass string }
	Condition struct {
		IsLive                  *bool
		Age                     int
		DaysSinceNoncurrentTime *int
		MatchesPrefix           []string

		// With any of these, the rule skips some or all deleted objects.
		NumNewerVersions                                      int
		DaysSinceCustomTime                                   *int
		CreatedBefore, CustomTimeBefore, NoncurrentTimeBefore string
		MatchesSuffix, MatchesStorageClass                    []string
	}
}

func (b *gcsBucket) metadata(ctx context.Context, path string, q url.Values, into any) error {
	resp, err := b.send(ctx, http.MethodGet, b.resource(gcsObjects)+path, q, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(io.LimitReader(resp.Body, maxGCSMetadata)).Decode(into)
}

func (b *gcsBucket) settings(ctx context.Context) (s gcsSettings, err error) {
	err = b.metadata(ctx, "", url.Values{"fields": {"versioning,lifecycle"}}, &s)
	return s, withPermission("storage.buckets.get", err)
}

func (b *gcsBucket) versioned(ctx context.Context, _, deleted string) (bool, error) {
	s, err := b.settings(ctx)
	if err == nil || deleted == "" {
		return s.Versioning.Enabled, err
	}
	var page struct{ Items []struct{} }
	err = b.metadata(ctx, "/o", url.Values{"prefix": {deleted}, "versions": {"true"}}, &page)
	return len(page.Items) > 0, withPermission("storage.objects.list", err)
}

func (b *gcsBucket) expiries(ctx context.Context) ([]lifecycleRule, error) {
	s, err := b.settings(ctx)
	if err != nil {
		return nil, err
	}
	var rules []lifecycleRule
	for i, r := range s.Lifecycle.Rule {
		rules = append(rules, r.expiries(fmt.Sprintf("lifecycle rule %d", i+1))...)
	}
	return rules, nil
}

func (r gcsRule) expiries(name string) (rules []lifecycleRule) {
	c := r.Condition
	noncurrent := !value(c.IsLive) && (c.IsLive != nil || c.DaysSinceNoncurrentTime != nil)
	byCustomTime := c.DaysSinceCustomTime != nil || c.CustomTimeBefore != ""
	byDate := c.CreatedBefore != "" || c.NoncurrentTimeBefore != ""
	byKind := len(c.MatchesSuffix) > 0 || len(c.MatchesStorageClass) > 0
	selective := c.NumNewerVersions > 0 || byCustomTime || byDate || byKind
	// A current object has no newer version, and our objects have no custom time.
	current := !noncurrent && c.NumNewerVersions == 0 && c.NoncurrentTimeBefore == "" && !byCustomTime
	var danger string
	switch deletes := r.Action.Type == "Delete"; {
	case current && deletes:
		danger = name + " may delete current objects"
	case current && r.Action.StorageClass == "ARCHIVE":
		danger = name + " may archive current objects"
	case !deletes || selective:
		return nil
	}
	days := max(c.Age, value(c.DaysSinceNoncurrentTime))
	if len(c.MatchesPrefix) == 0 {
		return []lifecycleRule{{"", days, danger}}
	}
	for _, prefix := range c.MatchesPrefix {
		rules = append(rules, lifecycleRule{prefix, days, danger})
	}
	return rules
}

func (*gcsBucket) suggestRule(prefix string) string {
	condition := fmt.Sprintf(`"daysSinceNoncurrentTime":%d`, suggestedDays)
	if prefix != "" {
		condition += fmt.Sprintf(`,"matchesPrefix":[%q]`, prefix)
	}
	return `{"action":{"type":"Delete"},"condition":{` + condition + `}}`
}
