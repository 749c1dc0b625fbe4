// Package source parses, fetches and unpacks a file or URL that an operator names as the source of a node's data. Its
// errors and names never reveal a URL's secrets, and it never changes the operator's file. Begin with snapshot.go.
package source

import (
	"errors"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"roundtable/internal/download"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
)

// Source is a file on this host or on a server.
type Source struct {
	path   string
	url    *url.URL // nil for a path
	sha256 string   // in lower case; "" allows any content
}

var checksum = regexp.MustCompile(`^[0-9a-f]{64}$`)

// IsURL reports whether a name is meant as a URL, well-formed or not.
func IsURL(name string) bool { return strings.Contains(name, "://") }

// Label strips the login, query and fragment if name is a URL. A home records its bootstrap source in this form.
func Label(name string) string {
	if IsURL(name) {
		return redact.URLLabel(name)
	}
	return name
}

// ErrUnprotected means that somebody on the network could replace a source's content unnoticed, while nodeos trusts the
// state that it starts from. It has no hint, because each caller takes the checksum in its own way.
var ErrUnprotected = errors.New("it would be downloaded without TLS or a checksum")

// Parse checks the syntax of a name and of its optional checksum, and returns ErrUnprotected for an http:// URL of
// another host without a checksum. It opens nothing.
func Parse(name, sha256 string) (Source, error) {
	s := Source{sha256: strings.ToLower(sha256)}
	if sha256 != "" && !checksum.MatchString(s.sha256) {
		return Source{}, hint.New("its checksum is not a SHA-256", "sha256sum FILE shows it: 64 hex digits")
	}
	if !IsURL(name) {
		s.path = name
		if !filepath.IsAbs(name) {
			return Source{}, hint.New("it is neither an absolute path nor a URL",
				"give the file's full path on the member's host, or a URL that starts with https://")
		}
		return s, nil
	}
	var err error
	s.url, err = url.Parse(name)
	if err != nil || s.url.Host == "" || (s.url.Scheme != "https" && s.url.Scheme != "http") {
		return Source{}, hint.New("it is not a URL that can be fetched", // err would quote the URL
			"write https://HOST/FILE, or a path; percent-encode / ? # and % in a password")
	}
	if !s.isProtectedAt(s.url) {
		return Source{}, ErrUnprotected
	}
	return s, nil
}

// isProtectedAt reports whether the content can be trusted if it is downloaded from a URL.
func (s Source) isProtectedAt(u *url.URL) bool {
	return u.Scheme == "https" || s.sha256 != "" || netutil.IsLoopback(u.Hostname())
}

// String names the source for display. A path that does not exist is hidden, since it may be a malformed URL.
func (s Source) String() string {
	switch {
	case s.url != nil:
		return redact.URL(s.url.String())
	case redact.CheckPath(s.path) != nil:
		return redact.HiddenURL
	}
	return s.path
}

var anyURL = regexp.MustCompile(`https?://\S*[^\s:,"]`)

// maskURLs replaces every URL in a download error with name, and appends the error's hint.
func maskURLs(err error, name string) error {
	message, advice := hint.Split(hint.With(err, download.Hint(err)))
	return hint.With(&maskedError{anyURL.ReplaceAllLiteralString(message, name), err}, advice)
}

// maskedError has no Unwrap, so that nothing can print its cause.
type maskedError struct {
	text  string
	cause error
}

func (e *maskedError) Error() string        { return e.text }
func (e *maskedError) Is(target error) bool { return errors.Is(e.cause, target) }
