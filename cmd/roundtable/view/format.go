// Package view renders the API's responses as readable text. It sends no requests and reads no flags.
//
// Times are printed in UTC and marked as such, whatever TZ is, because members and operators may be in different zones.
// Start with status.go.
package view

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

// formatUTC formats an API timestamp, or returns "-" if there is none.
func formatUTC(t, layout string) string {
	at, err := time.Parse(time.RFC3339, t)
	if err != nil {
		return "-"
	}
	return at.UTC().Format(layout)
}

func clockMillis(t string) string { return formatUTC(t, "15:04:05.000Z") }

// Clock formats the time of day for use in a sentence.
func Clock(t string) string { return formatUTC(t, "15:04:05 UTC") }

// DateTime formats date and time, to the second.
func DateTime(t string) string { return formatUTC(t, "2006-01-02 15:04:05Z") }

// Stamp formats a time in RFC 3339, in UTC.
func Stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Relative formats an API timestamp as "5 min ago" or "in 5 min".
func Relative(t string, now time.Time) string {
	at, err := time.Parse(time.RFC3339, t)
	switch {
	case err != nil:
		return "-"
	case at.Sub(now) > time.Hour:
		return "in " + Age(at.Sub(now).Round(time.Minute))
	case at.After(now):
		return "in " + Age(at.Sub(now).Round(time.Second))
	}
	return Age(now.Sub(at)) + " ago"
}

// Age formats a duration in whole seconds or larger units.
func Age(d time.Duration) string { return textutil.FormatDuration(d.Truncate(time.Second)) }

// Size formats a number of bytes, or returns "-" for none.
func Size(n int64) string {
	if n <= 0 {
		return "-"
	}
	return textutil.FormatSize(n)
}

// countdown formats remaining seconds, such as 0:17.
func countdown(seconds float64) string {
	n := int(math.Ceil(max(seconds, 0)))
	if n >= 3600 {
		return fmt.Sprintf("%d:%02d:%02d", n/3600, n/60%60, n%60)
	}
	return fmt.Sprintf("%d:%02d", n/60, n%60)
}

// withCommas formats a number with thousands separators: 8,228.
func withCommas(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", withCommas(n/1000), n%1000)
}

// OrDash returns s, or "-" if it is empty.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// Plural formats a count with its noun: "1 slot", "2 repositories".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok {
		noun = stem + "ie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// truncate shortens s to at most limit characters, at a word boundary.
func truncate(s string, limit int) string {
	const ellipsis = " ..."
	r := []rune(s)
	if len(r) <= limit {
		return s
	}
	head := term.Cut(s, limit-len(ellipsis))
	if i := strings.LastIndexByte(head, ' '); i > 0 && r[len([]rune(head))] != ' ' {
		head = head[:i]
	}
	return strings.TrimRight(head, " :;,") + ellipsis
}

// ShortHash returns enough of a hash to recognize it.
func ShortHash(hash string) string { return hash[:min(len(hash), 8)] }

func yesOrRedNo(yes bool) any {
	if yes {
		return "yes"
	}
	return term.Red.Paint("no")
}

// Warning prints a response's warning, if any.
func Warning(w *term.Printer, text string) {
	if text != "" {
		w.Para(term.Yellow, "warning: ", text)
	}
}
