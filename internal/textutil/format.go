package textutil

import (
	"fmt"
	"time"
)

// FormatDuration formats d in human-readable form, rounded down: "250 ms", "42 s", "5 min", "2 h 30 min", "3 d 4 h".
// A negative duration, which clock skew can produce, is "0 s".
func FormatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Millisecond:
		return "0 s"
	case d < time.Second:
		return fmt.Sprintf("%d ms", d/time.Millisecond)
	case d < time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < day && d%time.Hour < time.Minute:
		return fmt.Sprintf("%d h", d/time.Hour)
	case d < day:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	case d%day < time.Hour:
		return fmt.Sprintf("%d d", d/day)
	}
	return fmt.Sprintf("%d d %d h", d/day, d%day/time.Hour)
}

// FormatSize formats a number of bytes for display, in the binary units that nodeos uses: "512 B", "1.5 MiB",
// "120 GiB".
func FormatSize(bytes int64) string {
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}
	value := float64(bytes)
	for ; value >= 1023.5; value /= 1024 {
		units = units[1:]
	}
	if units[0] == "B" || value >= 99.95 {
		return fmt.Sprintf("%.0f %s", value, units[0])
	}
	return fmt.Sprintf("%.1f %s", value, units[0])
}
