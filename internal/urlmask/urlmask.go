// Package urlmask makes URLs safe to print. Stores have their own rule, store.Mask, which keeps harmless parameters.
package urlmask

import (
	"net/url"
	"strings"
)

// Mask returns a URL without its user, password, query and fragment. Homes record bootstraps and downloads under this
// form, so it must never change for a valid URL.
func Mask(s string) string {
	if u, err := url.Parse(s); strings.Contains(s, "@") && (err != nil || u.Opaque != "") {
		return "***" // nobody can tell where the password ends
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
