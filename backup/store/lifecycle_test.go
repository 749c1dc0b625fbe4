package store

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func expectDeletion(t *testing.T, b *Bucket, want DeletionEffect, detail string) {
	t.Helper()
	got := b.Deletion(t.Context(), "")
	if got.Effect != want || !strings.Contains(got.Detail, detail) {
		t.Errorf("got %+v, want effect %q and %q in the detail", got, want, detail)
	}
	needsRule := want == DeletionKeeps || want == DeletionUnknown && !strings.Contains(got.Detail, "Roundtable's objects")
	if needsRule && (!json.Valid([]byte(got.Rule)) || !strings.Contains(got.Rule, `at/"`)) {
		t.Errorf("rule = %s, want JSON with the prefix", got.Rule)
	}
}

// checkedS3 returns a bucket that has passed its check, and whose versioning state may not be read.
func checkedS3(t *testing.T, versioned bool, rules func(http.ResponseWriter)) *Bucket {
	t.Helper()
	mock := &s3Mock{conditions: true, versioned: versioned, before: func(w http.ResponseWriter, r *http.Request) bool {
		switch q := r.URL.Query(); {
		case q.Has("versionId"):
			t.Errorf("got %s %s, want no request for a version", r.Method, r.URL)
		case q.Has("versioning"):
			s3Refuse(w, http.StatusForbidden, "AccessDenied")
		case q.Has("lifecycle"):
			rules(w)
		default:
			return false
		}
		return true
	}}
	b := open(t, mock.url(t, "kept/at"), noRetries)
	if err := b.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	return b
}

func TestDeletionByS3Rules(t *testing.T) {
	element := func(name, body string) string { return "<" + name + ">" + body + "</" + name + ">" }
	const (
		on   = "<Status>Enabled</Status>"
		days = "<NoncurrentDays>3</NoncurrentDays>"
		tag  = "<Tag><Key>k</Key><Value>v</Value></Tag>"
	)
	expire := element("NoncurrentVersionExpiration", days)
	filtered := func(filter string) string { return on + expire + element("Filter", filter) }
	for want, rules := range map[DeletionEffect]map[string]string{
		DeletionExpires: {
			"whole bucket":   filtered(""),
			"our prefix":     filtered("<Prefix>at/</Prefix>"),
			"shorter prefix": filtered("<And><Prefix>a</Prefix></And>"),
		},
		DeletionDestroys: {
			"current versions": on + element("Expiration", "<Days>3</Days>"),
			"large objects": on + element("Expiration", "<Days>3</Days>") +
				element("Filter", element("ObjectSizeGreaterThan", "100")),
			"archived packs": on + "<Prefix>at/packs/</Prefix>" +
				element("Transition", element("StorageClass", "DEEP_ARCHIVE")),
			"all versions": on + expire + element("Expiration", "<Days>30</Days>"),
		},
		DeletionKeeps: {
			"online class":        on + element("Transition", element("StorageClass", "STANDARD_IA")),
			"others' objects":     on + "<Prefix>at/logs/</Prefix>" + element("Expiration", "<Days>3</Days>"),
			"disabled":            "<Status>Disabled</Status>" + expire,
			"other prefix":        filtered("<And><Prefix>logs/</Prefix></And>"),
			"other legacy prefix": on + expire + "<Prefix>logs/</Prefix>",
			"longer prefix":       filtered("<Prefix>at/check/</Prefix>"),
			"tag":                 filtered(tag),
			"prefix and tag":      filtered(element("And", "<Prefix>at/</Prefix>"+tag)),
			"small objects":       filtered(element("ObjectSizeLessThan", "100")),
			"spares a version": on +
				element("NoncurrentVersionExpiration", days+element("NewerNoncurrentVersions", "1")),
		},
	} {
		for name, rule := range rules {
			t.Run(name, func(t *testing.T) {
				expectDeletion(t, checkedS3(t, true, func(w http.ResponseWriter) {
					_, _ = io.WriteString(w, element("LifecycleConfiguration", element("Rule", rule)))
				}), want, "")
			})
		}
	}
}

func TestDeletionWhenS3Refuses(t *testing.T) {
	for _, c := range []struct {
		versioned bool
		status    int
		code      string
		want      DeletionEffect
		detail    string
	}{
		{false, http.StatusForbidden, "AccessDenied", DeletionUnknown, "lack s3:GetLifecycleConfiguration"},
		{false, http.StatusOK, "Unrelated", DeletionUnknown, "Roundtable's objects"},
		{false, http.StatusNotFound, "NoSuchLifecycleConfiguration", DeletionFrees, ""},
		{true, http.StatusNotFound, "NoSuchLifecycleConfiguration", DeletionKeeps, "frees nothing"},
		{true, http.StatusForbidden, "AccessDenied", DeletionUnknown, "lack s3:GetLifecycleConfiguration"},
		{true, http.StatusNotImplemented, "NotImplemented", DeletionUnknown, "does not show"},
		{true, http.StatusServiceUnavailable, "SlowDown", DeletionUnknown, "SlowDown"},
	} {
		b := checkedS3(t, c.versioned, func(w http.ResponseWriter) { s3Refuse(w, c.status, c.code) })
		expectDeletion(t, b, c.want, c.detail)
	}
}

func TestDeletionOnGCS(t *testing.T) {
	withRule := func(rule string) string {
		return `{"versioning":{"enabled":true},"lifecycle":{"rule":[` + rule + `]}}`
	}
	when := func(condition string) string {
		return withRule(`{"action":{"type":"Delete"},"condition":{` + condition + `}}`)
	}
	for name, c := range map[string]struct {
		settings, versions string // "": denied
		want               DeletionEffect
	}{
		"no versioning":       {"{}", "", DeletionFrees},
		"no rule":             {withRule(""), "", DeletionKeeps},
		"suggested rule":      {withRule(new(gcsBucket).suggestRule("at/")), "", DeletionExpires},
		"other prefix":        {withRule(new(gcsBucket).suggestRule("logs/")), "", DeletionKeeps},
		"noncurrent":          {when(`"isLive":false,"age":3`), "", DeletionExpires},
		"live":                {when(`"isLive":true,"age":3`), "", DeletionDestroys},
		"spares a version":    {when(`"isLive":false,"numNewerVersions":1`), "", DeletionKeeps},
		"denied, no versions": {"", "{}", DeletionUnknown},
		"one storage class":   {when(`"age":30,"matchesStorageClass":["STANDARD"]`), "", DeletionDestroys},
		"denied, a version":   {"", `{"items":[{}]}`, DeletionUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body := map[string]string{"/storage/v1/b/kept": c.settings, "/storage/v1/b/kept/o": c.versions}
				if body[r.URL.Path] == "" {
					w.WriteHeader(http.StatusForbidden)
				}
				_, _ = io.WriteString(w, body[r.URL.Path])
			}))
			t.Cleanup(server.Close)
			b := open(t, "gs://kept/at?endpoint="+server.URL, noRetries)
			b.checked.Store(new("check/object"))
			expectDeletion(t, b, c.want, "")
		})
	}
}

func TestDeletionOnAzure(t *testing.T) {
	o := Options{Patience: -1, Env: []string{"AZURE_STORAGE_KEY=" + azureKey}}
	_, query := azure(t)
	b := open(t, "azblob://kept/at"+query, o)
	expectDeletion(t, b, DeletionUnknown, "no blob")
	if err := b.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectDeletion(t, b, DeletionUnknown, "does not show")

	versioned := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.URL.Query().Get("include"); got != "versions" {
			t.Errorf("include = %q, want versions", got)
		}
		_, _ = io.WriteString(w, "<EnumerationResults><Blobs><Blob><Name>at/x</Name><VersionId>1</VersionId></Blob>"+
			"</Blobs></EnumerationResults>")
	}))
	t.Cleanup(versioned.Close)
	b = open(t, "azblob://kept/at?storage_account=account&protocol=http&domain="+versioned.Listener.Addr().String(), o)
	expectDeletion(t, b, DeletionUnknown, "as old versions")
}

func TestEachDangerousRuleIsNamed(t *testing.T) {
	b := checkedS3(t, false, func(w http.ResponseWriter) {
		const rule = "<Status>Enabled</Status><Expiration><Days>3</Days></Expiration></Rule>"
		_, _ = io.WriteString(w, "<Rules><Rule><ID>tidy</ID>"+rule+"<Rule>"+rule+"</Rules>")
	})
	expectDeletion(t, b, DeletionDestroys, `rule "tidy" expires current objects; lifecycle rule 2 expires`)
}
