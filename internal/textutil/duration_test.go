package textutil

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "300ms": 300 * time.Millisecond, "1.5h": 90 * time.Minute, "-1s": -time.Second, "720h": 30 * day,
		"30d": 30 * day, "2w": 14 * day, "1d12h": 36 * time.Hour, "1w1s": 7*day + time.Second, "65535d": 65535 * day,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("Parse(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "d", "1y", "1h1d", "1d5", "1.5d", "-1d", "999999999w"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("Parse(%q) = %v, want an error", text, got)
		}
	}
}
