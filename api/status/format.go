package status

import (
	"roundtable/api/wire"
	"roundtable/chain"
)

// This file formats the values that appear in the API's responses.

// FormatTime formats Unix milliseconds; "" for 0.
func FormatTime(ms int64) string { return wire.FormatMillis(ms) }

// FormatSlot formats a slot's time; "" for slot 0.
func FormatSlot(s chain.Slot) string {
	if s == 0 {
		return ""
	}
	return FormatTime(s.UnixMilli())
}

// FormatSeconds returns the time between two Unix millisecond timestamps.
func FormatSeconds(from, to int64) float64 { return float64(to-from) / 1000 }

// Prefixed returns prefix+text, or "" if text is empty.
func Prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// FormatLength formats a duration in milliseconds in the shortest form that requests accept, such as 30d or 1h30m; ""
// for 0.
func FormatLength(ms int64) string { return wire.FormatLength(ms) }

// FormatRow formats a condition on a contract's table row in command-line syntax; "" for nil.
func FormatRow(r *wire.TableRow) string {
	if r == nil {
		return ""
	}
	return r.Code + "/" + r.Scope + "/" + r.Table + "/" + r.Key + "/" + r.Field + "=" + r.Value
}
