package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"roundtable/backup"
)

// refusal is a cloud's response to a request that it rejects.
type refusal struct {
	status  int
	code    string
	message string
	headers map[string]string
}

// refusing opens a bucket of each cloud on a server that only gives one answer.
func refusing(t *testing.T, scheme string, r refusal, o Options) *Bucket {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, in *http.Request) {
		_, _ = io.Copy(io.Discard, in.Body)
		for name, value := range r.headers {
			w.Header().Set(name, value)
		}
		switch scheme {
		case "s3":
			w.WriteHeader(r.status)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", r.code, r.message)
		case "gs":
			w.WriteHeader(r.status)
			_, _ = fmt.Fprintf(w, `{"error":{"message":%q,"errors":[{"reason":%q}]}}`, r.message, r.code)
		case "azblob":
			w.Header().Set("X-Ms-Error-Code", r.code)
			w.WriteHeader(r.status)
		}
	}))
	t.Cleanup(server.Close)
	raw := map[string]string{
		"s3":     "s3://kept?region=x&endpoint=" + url.QueryEscape(server.URL),
		"gs":     "gs://kept?endpoint=" + url.QueryEscape(server.URL),
		"azblob": "azblob://kept?storage_account=account&protocol=http&domain=" + strings.TrimPrefix(server.URL, "http://"),
	}[scheme]
	o.Env = map[string][]string{"s3": envOf("key", "wrong-secret"), "azblob": {"AZURE_STORAGE_KEY=" + azureKey}}[scheme]
	return open(t, raw, o)
}

// TestRefusals: each cloud's errors for archived objects, wrong regions and clock skew give the right code and a hint,
// without retries.
func TestRefusals(t *testing.T) {
	hour := map[string]string{"Date": time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)}
	for name, c := range map[string]struct {
		scheme string
		answer refusal
		want   Code
		hint   string
	}{
		"s3 archived": {"s3", refusal{403, "InvalidObjectState", "The operation is not valid for the object's storage class", nil}, Unreadable, "restore the objects"},
		"s3 region": {
			"s3", refusal{301, "PermanentRedirect", "Please send all future requests to this endpoint.", map[string]string{"X-Amz-Bucket-Region": "eu-west-3"}},
			Region, "region=eu-west-3",
		},
		"s3 region in the text": {
			"s3", refusal{400, "AuthorizationHeaderMalformed", "The authorization header is malformed; the region 'x' is wrong; expecting 'eu-west-3'", nil},
			Region, "region=eu-west-3",
		},
		"s3 clock":              {"s3", refusal{403, "RequestTimeTooSkewed", "The difference between the request time and the current time is too large.", nil}, Clock, "chronyc"},
		"azblob archived":       {"azblob", refusal{409, "BlobArchived", "", nil}, Unreadable, "restore the objects"},
		"azblob on its way":     {"azblob", refusal{409, "BlobBeingRehydrated", "", nil}, Unreadable, "wait until"},
		"azblob with snapshots": {"azblob", refusal{409, "SnapshotsPresent", "", nil}, Refused, "delete the blob's snapshots"},
		"azblob leased":         {"azblob", refusal{412, "LeaseIdMissing", "", nil}, Refused, "break the lease"},
		"azblob clock":          {"azblob", refusal{403, "AuthenticationFailed", "", hour}, Clock, "chronyc"},
		"gs clock":              {"gs", refusal{401, "authError", "Invalid Credentials", hour}, Clock, "chronyc"},
	} {
		t.Run(name, func(t *testing.T) {
			b := refusing(t, c.scheme, c.answer, Options{Patience: 2 * time.Second, Retry: func(r Retry) { t.Errorf("it is tried again: %v", r.Err) }})
			_, err := b.Get(t.Context(), "packs/a/1")
			expectProblem(t, err, c.want)
			if !strings.Contains(Hint(err), c.hint) {
				t.Errorf("the hint does not say %q: %s", c.hint, Hint(err))
			}
			if errors.Is(err, backup.ErrUnreadable) != (c.want == Unreadable) {
				t.Errorf("%v", err)
			}
		})
	}
}

// TestRetryAfter: the pause that a throttling store requests is honored, within limits.
func TestRetryAfter(t *testing.T) {
	busy := map[string]refusal{
		"s3":     {503, "SlowDown", "Please reduce your request rate.", nil},
		"gs":     {429, "rateLimitExceeded", "The object exceeded the rate limit", nil},
		"azblob": {503, "ServerBusy", "", nil},
	}
	at := time.Now().Add(-3 * time.Hour) // by the store's clock
	for scheme, answer := range busy {
		for after, c := range map[string]struct{ least, most time.Duration }{
			"":     {0, firstRetryDelay},
			"0":    {0, firstRetryDelay},
			"junk": {0, firstRetryDelay},
			"7":    {7 * time.Second, 7*time.Second + firstRetryDelay},
			"3600": {maxRetryAfter, maxRetryAfter + firstRetryDelay},
			at.Add(9 * time.Second).UTC().Format(http.TimeFormat): {9 * time.Second, 9*time.Second + firstRetryDelay},
		} {
			t.Run(scheme+" "+after, func(t *testing.T) {
				answer.headers = map[string]string{"Retry-After": after, "Date": at.UTC().Format(http.TimeFormat)}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var retry Retry
				b := refusing(t, scheme, answer, Options{Retry: func(r Retry) { retry = r; cancel() }})
				if err := b.Put(ctx, "packs/a/1", []byte("x")); !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
				expectProblem(t, retry.Err, Throttled)
				if retry.Pause < c.least || retry.Pause > c.most {
					t.Errorf("a pause of %s, want %s to %s", retry.Pause, c.least, c.most)
				}
			})
		}
	}
	b := refusing(t, "s3", refusal{503, "SlowDown", "", map[string]string{"Retry-After": "30"}}, Options{Patience: 10 * time.Second})
	start := time.Now()
	expectProblem(t, b.Put(t.Context(), "packs/a/1", nil), Throttled)
	if took := time.Since(start); took > 9*time.Second {
		t.Errorf("it waited %s for a pause that it has no time for", took)
	}
}

// TestMissingRight: the error for a denied request names the permission that it needs.
func TestMissingRight(t *testing.T) {
	denied := map[string]refusal{
		"s3":     {403, "AccessDenied", "Access Denied", nil},
		"gs":     {403, "forbidden", "Access denied.", nil},
		"azblob": {403, "AuthorizationPermissionMismatch", "", nil},
	}
	for scheme, rights := range map[string]map[string]string{
		"s3":     {"put": "s3:PutObject", "get": "s3:GetObject", "list": "s3:ListBucket", "delete": "s3:DeleteObject", "check": "s3:PutObject"},
		"gs":     {"put": "storage.objects.create", "get": "storage.objects.get", "list": "storage.objects.list", "delete": "storage.objects.delete", "check": "storage.objects.create"},
		"azblob": {"put": "blobs/write", "get": "blobs/read", "list": "blobs/read", "delete": "blobs/delete", "check": "blobs/write"},
	} {
		t.Run(scheme, func(t *testing.T) {
			for what, err := range tryAllOperations(t, refusing(t, scheme, denied[scheme], noRetries)) {
				expectProblem(t, err, Permission)
				if !strings.Contains(Hint(err), "allow "+rights[what]) {
					t.Errorf("%s: the hint does not name %s: %s", what, rights[what], Hint(err))
				}
			}
		})
	}
	for message, want := range map[string]string{
		"User: arn:aws:iam::123456789012:user/x is not authorized to perform: kms:GenerateDataKey on resource: y": "allow kms:GenerateDataKey;",
		"x@y.iam.gserviceaccount.com does not have storage.objects.delete access to the object.":                  "allow storage.objects.delete;",
	} {
		err := refusing(t, "s3", refusal{403, "AccessDenied", message, nil}, noRetries).Put(t.Context(), "config", nil)
		if !strings.HasPrefix(Hint(err), want) {
			t.Errorf("%s: %s", message, Hint(err))
		}
	}
}

// TestSignInFaults: a busy or unresponsive sign-in service is retried, and clock skew is reported as such.
func TestSignInFaults(t *testing.T) {
	dir := offline(t)
	refuse := func(status int, after, body string) func(http.ResponseWriter) bool {
		return func(w http.ResponseWriter) bool {
			w.Header().Set("Retry-After", after)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
			return true
		}
	}
	for name, c := range map[string]struct {
		refuse func(http.ResponseWriter) bool
		want   Code
		retry  bool
	}{
		"busy":        {refuse(429, "5", `{"error":"temporarily_unavailable"}`), Throttled, true},
		"unreachable": {func(http.ResponseWriter) bool { panic(http.ErrAbortHandler) }, Unreachable, true},
		"clock": {func(w http.ResponseWriter) bool {
			w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
			return refuse(400, "", `{"error":"invalid_grant","error_description":"Check your iat and exp values in the JWT claim."}`)(w)
		}, Clock, false},
		"refused": {refuse(400, "", `{"error":"invalid_grant","error_description":"Invalid signature."}`), Credentials, false},
	} {
		for _, cloud := range []string{"azblob", "gs"} {
			t.Run(name+" "+cloud, func(t *testing.T) {
				e := &entra{refuse: c.refuse}
				raw, env := e.start(t, dir)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				retried := false
				var err error
				o := Options{Env: append(env, "AZURE_CLIENT_SECRET=wrong-secret"), Stall: 20 * time.Second, Retry: func(r Retry) { retried, err = true, r.Err; cancel() }}
				var b *Bucket
				if cloud == "azblob" {
					b = open(t, raw, o)
				} else {
					server := "https://" + raw[strings.LastIndex(raw, "=")+1:]
					b = googleBucket(t, server, serviceAccount(t, server+"/token"), o)
				}
				if _, e := b.Get(ctx, "config"); !retried {
					err = e
				}
				expectProblem(t, err, c.want)
				if retried != c.retry {
					t.Errorf("tried again: %v: %v", retried, err)
				}
			})
		}
	}
}
