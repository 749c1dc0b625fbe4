// Package wire defines the JSON types of the HTTP API: responses, requests, errors and events. Response types are
// named after their schemas in api/openapi.yaml. The package imports only chain and fsm, so a client
// can use it without linking the server.
//
// Times are RFC 3339 in UTC with milliseconds, or "" if unset. Slots are numbers; a matching field that ends in _at
// holds the slot's time. Durations in requests are strings such as 90s, 1h30m or 30d. A request field with the zero
// value is omitted and selects the default; fields that can be explicitly set to zero are pointers.
//
// Start with Overview, in cluster.go.
package wire

import (
	"strconv"
	"strings"
	"time"
)

// FormatTime formats t like all times in responses.
func FormatTime(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// FormatMillis is FormatTime for Unix milliseconds. It returns "" for 0.
func FormatMillis(ms int64) string {
	if ms == 0 {
		return ""
	}
	return FormatTime(time.UnixMilli(ms))
}

// FormatLength formats milliseconds in the shortest form that requests accept, such as 30d or 1h30m; "" for 0.
func FormatLength(ms int64) string {
	const day = 24 * time.Hour
	d := time.Duration(ms) * time.Millisecond
	switch {
	case d == 0:
		return ""
	case d%day == 0:
		return strconv.FormatInt(int64(d/day), 10) + "d"
	case d%time.Hour == 0:
		return strings.TrimSuffix(d.String(), "0m0s")
	case d%time.Minute == 0:
		return strings.TrimSuffix(d.String(), "0s")
	}
	return d.String()
}
