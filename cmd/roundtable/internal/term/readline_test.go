package term

import (
	"strings"
	"testing"
)

func TestALineIsEditedAndItsSecretHidden(t *testing.T) {
	const erase = "\b \b"
	for _, tc := range []struct{ typed, line, shown string }{
		{"bp1\nnext\n", "bp1", "bp1\n"},
		{"\x7fbü\x7fp\x04", "bp", "bü" + erase + "p\n"},
		{"a b \x17c", "a c", "a b " + erase + erase + "c\n"},
		{"x s_secret\n", "x s_secret", "x s_\n"},
		{"s_secret\x7f\x15a\n", "a", "s_" + erase + erase + "a\n"},
	} {
		var shown strings.Builder
		if line := editLine(strings.NewReader(tc.typed), &shown, "s_"); line != tc.line || shown.String() != tc.shown {
			t.Errorf("%q: got %q, shown as %q; want %q, shown as %q", tc.typed, line, &shown, tc.line, tc.shown)
		}
	}
}
