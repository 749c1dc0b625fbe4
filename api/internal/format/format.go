// Package format formats the values that appear in the API's responses.
package format

import (
	"roundtable/api/wire"
	"roundtable/chain"
)

// Time formats Unix milliseconds; "" for 0.
func Time(ms int64) string { return wire.FormatMillis(ms) }

// Slot formats a slot's time; "" for slot 0.
func Slot(s chain.Slot) string {
	if s == 0 {
		return ""
	}
	return Time(s.UnixMilli())
}

// Seconds returns the time between two Unix millisecond timestamps.
func Seconds(from, to int64) float64 { return float64(to-from) / 1000 }

// Prefixed returns prefix+text, or "" if text is empty.
func Prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// Length formats a duration in milliseconds in the shortest form that requests accept, such as 30d or 1h30m; "" for 0.
func Length(ms int64) string { return wire.FormatLength(ms) }

// Row formats a condition on a contract's table row in command-line syntax; "" for nil.
func Row(r *wire.TableRow) string {
	if r == nil {
		return ""
	}
	return r.Code + "/" + r.Scope + "/" + r.Table + "/" + r.Key + "/" + r.Field + "=" + r.Value
}
