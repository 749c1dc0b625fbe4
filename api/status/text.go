package status

import (
	"strconv"
	"time"

	"roundtable/internal/textutil"
)

// timeText formats Unix milliseconds for use in a sentence. It returns "" for 0.
func timeText(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05Z")
}

func secondsText[N int | int64 | float64](seconds N) string {
	return textutil.FormatDuration(time.Duration(seconds) * time.Second)
}

func slotsText(n int) string {
	if n == 1 {
		return "1 slot"
	}
	return strconv.Itoa(n) + " slots"
}

// idText formats an operation's ID. It returns "" for 0.
func idText(id uint64) string {
	if id == 0 {
		return ""
	}
	return strconv.FormatUint(id, 10)
}
