package client

import (
	"net/url"
	"strings"
)

// Confirm lets UpdateSettings, CreatePlan or AddJob drop settings. code is the Error.Confirm of an earlier call, which
// allows only what that error listed, or wire.ConfirmAny.
func Confirm(code string) Option {
	return func(r *request) {
		separator := "?"
		if strings.Contains(r.path, "?") {
			separator = "&"
		}
		r.path += separator + "confirm=" + url.QueryEscape(code)
	}
}
