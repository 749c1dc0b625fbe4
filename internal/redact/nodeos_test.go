package redact

import (
	"strings"
	"testing"
)

// FuzzShortcuts checks that the quick looks before the regular expressions miss nothing.
func FuzzShortcuts(f *testing.F) {
	long := strings.Repeat("a", 49)
	for _, text := range []string{
		"", "PUB=KEY:x", "PVT_K1_" + long, "5H" + long, "5J" + long, "5K" + long, optionsLine + "x", "PW5" + long,
		"rt1_a_b", "rti1_a_b", "rtj1_a", "AGE-SECRET-KEY-1", "-----BEGIN PRIVATE KEY-----a", "the argument ('a')",
		"unrecognised option 'a=b'",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if !MayHoldKey(s) && (nodeKeys.MatchString(s) || strings.Contains(s, optionsLine)) {
			t.Errorf("%q would not be masked", s)
		}
		if credentials.MatchString(s) && !strings.Contains(hideCredentials(s), Hidden) {
			t.Errorf("%q would not be hidden", s)
		}
	})
}
