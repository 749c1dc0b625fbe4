package redact

import (
	"net/url"
	"strings"
)

// A URL can contain credentials. This file makes URLs safe to print. For object stores, use store.Mask, which keeps
// harmless parameters.

// HiddenURL replaces a URL of which no part is safe to print.
const HiddenURL = "***"

// URL returns the scheme, host and path of a well-formed URL, and HiddenURL for anything else, any part of which could
// be secret. An @ after the host counts as malformed, since the apparent host may be the start of a login. A path
// containing = is omitted, since it may be a query missing its ?.
func URL(s string) string {
	u, err := url.Parse(s)
	if err != nil || u.Scheme == "" || u.Opaque != "" {
		return HiddenURL
	}
	local := u.Host == "" && (u.Scheme == "file" || u.Scheme == "unix")
	switch {
	case !local && (u.Host == "" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@")):
		return HiddenURL
	case strings.Contains(u.Path, "="):
		return u.Scheme + "://" + u.Host + "/" + HiddenURL
	}
	return URLLabel(s)
}

// URLLabel returns a URL without its login, query and fragment. The result is persisted to identify bootstraps and
// downloads, so it must never change for a valid URL. Use URL in errors.
func URLLabel(s string) string {
	if u, err := url.Parse(s); strings.Contains(s, "@") && (err != nil || u.Opaque != "") {
		return HiddenURL // it is unclear where the password ends
	}
	if i := strings.IndexAny(s, "?#"); i >= 0 {
		s = s[:i]
	}
	scheme, rest, ok := strings.Cut(s, "://")
	if !ok {
		return s
	}
	host, path, _ := strings.Cut(rest, "/")
	s = scheme + "://" + host[strings.LastIndexByte(host, '@')+1:]
	if path != "" {
		s += "/" + path
	}
	return s
}

// URLHost returns only the host of a chain API's URL, since its path may hold a key.
func URLHost(s string) string {
	if u, err := url.Parse(s); err == nil && URL(s) != HiddenURL {
		return u.Host
	}
	return HiddenURL
}
