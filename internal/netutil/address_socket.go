package netutil

import "net/url"

// SocketURL returns the URL of a Unix socket. A path may have characters such as % and #, which a URL must escape.
func SocketURL(path string) string { return "unix://" + (&url.URL{Path: path}).EscapedPath() }
