package announce

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/internal/backoff"
	"roundtable/internal/hint"
	"roundtable/internal/netfault"
	"roundtable/internal/private"
)

const (
	postTimeout   = 15 * time.Second
	maxResponse   = 4 << 10   // bytes read from a response
	maxRetryAfter = time.Hour // the longest Retry-After that is honored
)

// postError is a failed post. It contains only the host of the webhook's URL, because the rest is secret.
type postError struct {
	text       string
	retryAfter time.Duration // 0 unless the receiver sent Retry-After
}

func (r *postError) Error() string { return r.text }

// poster posts messages to webhooks. It never follows redirects, because the URL and text are meant for one receiver.
type poster struct{ client *http.Client }

func newPoster() *poster {
	return &poster{&http.Client{
		Timeout:       postTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: netfault.UseProxy(&http.Transport{
			DisableKeepAlives: true, MaxResponseHeaderBytes: 16 << 10, TLSHandshakeTimeout: postTimeout,
		}),
	}}
}

// post sends a message.
func (p *poster) post(ctx context.Context, n config.Notify, m Message) (reply, error) {
	to, err := n.Webhook()
	if err != nil {
		return reply{}, fmt.Errorf("notify.webhook_file: %w", err)
	}
	out := newRequest(n.Format, to, m)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, out.url.String(), bytes.NewReader(out.body))
	if err != nil {
		return reply{}, errors.New("notify.webhook_file: the URL is not valid for a request") // the error would quote it
	}
	r.Header = out.header
	return p.do(r, to, "notify.webhook_file")
}

// do sends a request. to is the secret URL; key is the setting that names its file.
func (p *poster) do(r *http.Request, to *url.URL, key string) (reply, error) {
	r.Header.Set("User-Agent", "roundtable")
	resp, err := p.client.Do(r)
	if err != nil {
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // without the URL
		}
		if errors.Is(err, context.DeadlineExceeded) {
			err = errors.New("no answer within " + postTimeout.String())
		}
		failed := &postError{text: fmt.Sprintf("%s: %s", to.Host, redact(to, err.Error()))}
		return reply{}, hint.With(failed, hint.Of(err))
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponse)) // only displayed, so a partial body will do
	status := strings.TrimSpace(fmt.Sprintf("%d %s", resp.StatusCode, http.StatusText(resp.StatusCode)))
	answer := reply{status: status, text: private.NewOutput(sanitize(redact(to, string(text))))}
	switch code := resp.StatusCode; {
	case code >= 200 && code < 300:
		return answer, nil
	case code >= 300 && code < 400:
		message := fmt.Sprintf("%s answered %d, a redirect; it is not followed, since the URL is a secret", to.Host, code)
		return answer, hint.Withf(&postError{text: message}, "write the final URL into %s", key)
	}
	return answer, &postError{to.Host + " answered " + status, min(backoff.RetryAfter(resp.Header), maxRetryAfter)}
}

// minSecret is the minimum length of a URL part that may be secret.
const minSecret = 6

// redact masks all parts of u that occur in text, except the host.
func redact(u *url.URL, text string) string {
	parts := []string{u.RequestURI(), u.Path, u.RawQuery}
	for part := range strings.SplitSeq(u.Path, "/") {
		parts = append(parts, part, strings.TrimPrefix(part, "bot"))
	}
	for _, values := range u.Query() {
		parts = append(parts, values...)
	}
	password, _ := u.User.Password()
	parts = append(parts, password, u.User.Username())
	for _, part := range slices.Clone(parts) {
		parts = append(parts, url.QueryEscape(part), url.PathEscape(part))
	}
	slices.SortFunc(parts, func(a, b string) int { return len(b) - len(a) })
	for _, part := range parts {
		if len(part) >= minSecret {
			text = strings.ReplaceAll(text, part, "***")
		}
	}
	return text
}
