package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/internal/backoff"
)

// ConfigMap is one key of a ConfigMap.
type ConfigMap struct{ Namespace, Name, Key string }

// String describes the key for messages.
func (m ConfigMap) String() string {
	return fmt.Sprintf("key %s of ConfigMap %s", m.Key, strings.TrimPrefix(m.Namespace+"/"+m.Name, "/"))
}

const (
	responseTimeout = 10 * time.Second
	watchDuration   = time.Minute // the server then ends the watch; the next one resumes with the current token
	minRetryDelay   = 200 * time.Millisecond
	maxRetryDelay   = 10 * time.Second
	maxResponseSize = 8 << 20 // a ConfigMap holds at most 1 MiB, but its JSON can be several times larger
)

// Follow calls report with the key's value, initially and whenever it may have changed, and with an error for each
// failed read, until ctx is done. An empty namespace means the pod's own. A deleted ConfigMap is an error until
// recreated.
func (p Pod) Follow(ctx context.Context, m ConfigMap, report func(text []byte, err error)) {
	delays := backoff.Backoff{First: minRetryDelay, Max: maxRetryDelay}
	for {
		begun := time.Now()
		listed, err := p.follow(ctx, m, report)
		if ctx.Err() != nil {
			return
		}
		_, lost := errors.AsType[*connectionError](err)
		if err != nil && (!listed || !lost) { // report a lost connection only if reconnecting fails
			report(nil, err)
		}
		if time.Since(begun) > maxRetryDelay { // it worked for a while
			delays.Reset()
		}
		select {
		case <-time.After(backoff.Jitter(delays.Next())):
		case <-ctx.Done():
			return
		}
	}
}

// errGone means that the server no longer has the changes since the requested version (HTTP 410).
var errGone = errors.New("the resource version is too old")

// follow lists and then watches until something fails. listed reports whether the list succeeded. A nil error means
// that the ConfigMap must be listed again.
func (p Pod) follow(ctx context.Context, m ConfigMap, report func([]byte, error)) (listed bool, err error) {
	c, err := p.client()
	if err != nil {
		return false, err
	}
	defer c.CloseIdleConnections()
	if m.Namespace == "" {
		if m.Namespace, err = p.file("namespace"); err != nil {
			return false, err
		}
	}
	version, err := p.list(ctx, c, m, report)
	listed = err == nil
	for err == nil {
		version, err = p.watch(ctx, c, m, version, report)
	}
	if errors.Is(err, errGone) {
		err = nil
	}
	return listed, err
}

// object decodes a ConfigMap, a list of them, or a Status.
type object struct {
	Metadata struct {
		Name            string `json:"name"`
		ResourceVersion string `json:"resourceVersion"`
	} `json:"metadata"`
	Data       map[string]string `json:"data"`
	BinaryData map[string][]byte `json:"binaryData"` // values that are not UTF-8
	Items      []object          `json:"items"`
	Code       int               `json:"code"`
	Message    string            `json:"message"`
}

func (m ConfigMap) report(o object, report func([]byte, error)) {
	text, ok := o.BinaryData[m.Key]
	if s, plain := o.Data[m.Key]; plain {
		text = []byte(s)
		ok = true
	}
	if !ok {
		have := slices.Sorted(maps.Keys(o.Data))
		report(nil, &Error{"there is no " + m.String(), fmt.Sprintf("its keys are %q", have)})
		return
	}
	report(text, nil)
}

func (m ConfigMap) missing() error {
	return &Error{fmt.Sprintf("there is no ConfigMap %s/%s", m.Namespace, m.Name), fmt.Sprintf("kubectl -n %s create configmap %s --from-file=%s", m.Namespace, m.Name, m.Key)}
}

// list reads the ConfigMap and returns the version to watch from. A get by name would return no version for a missing
// ConfigMap.
func (p Pod) list(ctx context.Context, c *http.Client, m ConfigMap, report func([]byte, error)) (version string, err error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	body, err := p.request(ctx, c, m, nil)
	if err != nil {
		return "", err
	}
	defer body.Close()
	var all object
	if err := json.NewDecoder(io.LimitReader(body, maxResponseSize)).Decode(&all); err != nil {
		return "", unreachable(err)
	}
	if len(all.Items) == 0 {
		report(nil, m.missing())
	}
	for _, o := range all.Items {
		m.report(o, report)
	}
	return all.Metadata.ResourceVersion, nil
}

// watch reports the changes after a version, and returns the last version when the server ends the watch.
func (p Pod) watch(ctx context.Context, c *http.Client, m ConfigMap, version string, report func([]byte, error)) (last string, err error) {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, watchDuration+responseTimeout) // in case HTTP/2 pings are unavailable
	defer cancel()
	body, err := p.request(ctx, c, m, url.Values{
		"watch": {"true"}, "allowWatchBookmarks": {"true"}, "resourceVersion": {version},
		"timeoutSeconds": {strconv.Itoa(int(watchDuration / time.Second))},
	})
	if err != nil {
		return "", err
	}
	defer body.Close()
	limited := &io.LimitedReader{R: body}
	for events := json.NewDecoder(limited); ; {
		limited.N = maxResponseSize
		var e struct {
			Type   string `json:"type"`
			Object object `json:"object"`
		}
		switch err := events.Decode(&e); {
		case errors.Is(err, io.EOF) && time.Since(begun) > time.Second:
			return version, nil
		case err != nil:
			return "", unreachable(err)
		}
		switch e.Type {
		case "ADDED", "MODIFIED":
			m.report(e.Object, report)
		case "DELETED":
			report(nil, m.missing())
		case "BOOKMARK": // only advances the version
		case "ERROR":
			if e.Object.Code == http.StatusGone {
				return "", errGone
			}
			return "", m.statusError(e.Object.Code, e.Object.Message)
		}
		version = e.Object.Metadata.ResourceVersion
	}
}

// request sends a list or watch request for the ConfigMap.
func (p Pod) request(ctx context.Context, c *http.Client, m ConfigMap, query url.Values) (io.ReadCloser, error) {
	token, err := p.file("token")
	if err != nil {
		return nil, err
	}
	if query == nil {
		query = url.Values{}
	}
	query.Set("fieldSelector", "metadata.name="+m.Name)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, p.URL+"/api/v1/namespaces/"+url.PathEscape(m.Namespace)+"/configmaps?"+query.Encode(), nil)
	if err != nil {
		return nil, unreachable(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Accept", "application/json")
	resp, err := c.Do(req)
	if err != nil {
		return nil, unreachable(err)
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	var status object
	if json.Unmarshal(text, &status) != nil {
		status.Message = string(text)
	}
	if resp.StatusCode == http.StatusGone {
		return nil, errGone
	}
	return nil, m.statusError(resp.StatusCode, status.Message)
}

type connectionError struct{ cause error }

func (e *connectionError) Error() string { return "the API server does not answer: " + e.cause.Error() }

func unreachable(err error) error {
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // without the long URL
	}
	return &connectionError{err}
}
