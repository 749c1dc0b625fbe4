package store

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/internal/backoff"
)

func openGCS(ctx context.Context, u *url.URL, prefix string, env *environment, o Options) (driver, error) {
	q := u.Query()
	anonymous, _ := strconv.ParseBool(q.Get("anonymous"))
	endpoint := q.Get("endpoint")
	if endpoint == "" {
		endpoint = env.get("STORAGE_EMULATOR_HOST")
		if endpoint != "" && !strings.Contains(endpoint, "://") {
			endpoint = "http://" + endpoint
		}
	}
	if err := checkEndpoint(endpoint); err != nil { // it may come from the environment
		return nil, problem(BadURL, err, "")
	}
	rt, err := newTransport(o, env.get("SSL_CERT_FILE"))
	if err != nil {
		return nil, problem(TLS, err, "")
	}
	client := rt.client()
	if endpoint == "" {
		endpoint = "https://storage." + cmp.Or(env.get("GOOGLE_CLOUD_UNIVERSE_DOMAIN"), "googleapis.com")
		if !anonymous {
			if client.Transport, err = googleAuthTransport(ctx, rt, env); err != nil {
				return nil, err
			}
		}
	}
	return &cloud{remote: &gcsBucket{client: client, endpoint: strings.TrimSuffix(endpoint, "/"), name: u.Host},
		prefix: prefix, transport: rt}, nil
}

// gcsBucket is a Google Cloud Storage bucket, accessed through the JSON API:
// https://cloud.google.com/storage/docs/json_api/v1/objects.
type gcsBucket struct {
	client   *http.Client
	endpoint string // without a trailing slash
	name     string
}

// request sends a request for the named object, or for the object collection. A failed response becomes a *gcsError.
func (b *gcsBucket) request(
	ctx context.Context, method, api, object string, q url.Values, body []byte,
) (*http.Response, error) {
	target := b.resource(api) + "/o"
	if object != "" {
		target += "/" + url.PathEscape(object)
	}
	return b.send(ctx, method, target, q, body)
}

// resource returns the bucket's URL under an API path.
func (b *gcsBucket) resource(api string) string {
	return b.endpoint + api + "/b/" + url.PathEscape(b.name)
}

func (b *gcsBucket) send(ctx context.Context, method, target string, q url.Values, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, target+"?"+q.Encode(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if method == http.MethodPost {
		req.Header.Set("Content-Type", "application/octet-stream")
	}
	resp, err := b.client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		defer resp.Body.Close()
		return nil, newGCSError(resp)
	}
	return resp, nil
}

const (
	gcsObjects = "/storage/v1"
	gcsUpload  = "/upload/storage/v1"
)

func (b *gcsBucket) create(ctx context.Context, name string, body []byte) error {
	// Generation 0 means that the object must not exist.
	q := url.Values{"uploadType": {"media"}, "name": {name}, "ifGenerationMatch": {"0"}}
	resp, err := b.request(ctx, http.MethodPost, gcsUpload, "", q, body)
	if err != nil {
		return withPermission("storage.objects.create", err)
	}
	return drain(resp)
}

func (b *gcsBucket) read(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	resp, err := b.request(ctx, http.MethodGet, gcsObjects, name, url.Values{"alt": {"media"}}, nil)
	if err != nil {
		return nil, 0, withPermission("storage.objects.get", err)
	}
	return resp.Body, resp.ContentLength, nil
}

func (b *gcsBucket) list(ctx context.Context, prefix, from string) (objects []backup.Object, next string, err error) {
	q := url.Values{"prefix": {prefix}, "maxResults": {strconv.Itoa(pageSize)}, "fields": {"nextPageToken,items(name,size,updated)"}}
	if from != "" {
		q.Set("pageToken", from)
	}
	resp, err := b.request(ctx, http.MethodGet, gcsObjects, "", q, nil)
	if err != nil {
		return nil, "", withPermission("storage.objects.list", err)
	}
	defer resp.Body.Close()
	var page struct {
		Items []struct {
			Name    string
			Size    int64 `json:",string"`
			Updated time.Time
		}
		NextPageToken string
	}
	if err := json.NewDecoder(resp.Body).Decode(&page); err != nil {
		return nil, "", fmt.Errorf("the response is not a valid listing: %w", err)
	}
	for _, o := range page.Items {
		objects = append(objects, backup.Object{Name: o.Name, Size: o.Size, Modified: o.Updated})
	}
	return objects, page.NextPageToken, nil
}

func (b *gcsBucket) erase(ctx context.Context, name string) error {
	resp, err := b.request(ctx, http.MethodDelete, gcsObjects, name, nil, nil)
	if err != nil {
		return withPermission("storage.objects.delete", err)
	}
	return drain(resp)
}

// drain reads a response to its end, so that the connection can be reused.
func drain(resp *http.Response) error {
	defer resp.Body.Close()
	_, err := io.Copy(io.Discard, resp.Body)
	return err
}

type gcsError struct {
	fromAPI         bool // the body is an error of the JSON API
	status          int
	message, reason string
	after           time.Duration
}

func newGCSError(resp *http.Response) *gcsError {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10)) // an incomplete body is acceptable
	var answer struct {
		Error struct {
			Message string
			Errors  []struct{ Reason string }
		}
	}
	e := &gcsError{status: resp.StatusCode, after: backoff.RetryAfter(resp.Header)}
	if json.Unmarshal(body, &answer) != nil || answer.Error.Message == "" {
		// errors about an object's content are plain text
		e.message = strings.TrimSpace(string(body))
		return e
	}
	e.message = answer.Error.Message
	e.fromAPI = e.message != ""
	if len(answer.Error.Errors) > 0 {
		e.reason = answer.Error.Errors[0].Reason
	}
	return e
}

func (e *gcsError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s", e.status, cmp.Or(e.message, http.StatusText(e.status))))
}

func (*gcsBucket) classify(err error) (diagnosis, bool) {
	if token, ok := errors.AsType[*tokenError](err); ok {
		return token.classify(), true
	}
	answer, ok := errors.AsType[*gcsError](err)
	if !ok {
		return diagnosis{}, false
	}
	v := diagnoseStatus(answer.status)
	v.text = answer.message
	switch {
	case v.plain404 && strings.Contains(answer.message, "No such object"):
		v = diagnosis{code: NotFound, text: answer.message}
	case v.plain404 && strings.Contains(strings.ToLower(answer.message), "bucket"): // even in a request for an object
		v = diagnosis{code: NoBucket, text: answer.message}
	case v.plain404 && answer.fromAPI: // an emulator says only "Not Found"
		v = diagnosis{code: NotFound, text: answer.message}
	case strings.Contains(strings.ToLower(answer.reason), "ratelimit"):
		v = diagnosis{code: Throttled, temporary: true, text: answer.message}
	case answer.reason == "quotaExceeded", answer.reason == "storageQuotaExceeded":
		v = diagnosis{code: NoSpace, text: answer.message}
	}
	v.after = answer.after
	return v, true
}
