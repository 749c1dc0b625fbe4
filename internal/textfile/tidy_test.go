package textfile

import (
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestTidyUndoesWhatSavingDid(t *testing.T) {
	const want = "# a comment\n\nthe key\n"
	for form, saved := range kit.AsSaved(want) {
		got, err := DecodeTidy([]byte(saved))
		if err != nil || strings.TrimRight(string(got), "\n")+"\n" != want {
			t.Errorf("%s: got %q and %v, want %q", form, got, err, want)
		}
	}
}

func TestTidy(t *testing.T) {
	const two = "-----END X-----\n-----BEGIN X-----\n"
	for name, c := range map[string]struct{ content, want string }{
		"empty":                   {"", ""},
		"indented":                {"  a\n\tb\u00a0\n", "a\nb\n"},
		"joined without newline":  {"-----END X----------BEGIN X-----\n", two},
		"joined with second mark": {"\ufeff-----END X-----\r\n\ufeff-----BEGIN X-----\r\n", two},
		"commented out":           {"# -----BEGIN X-----\n", "# -----BEGIN X-----\n"},
		"CR alone":                {"a\rb\r", "a\nb\n"},
		"invisible characters":    {"\u200ea\u00adb\u200b\n", "ab\n"},
	} {
		if got := string(Tidy([]byte(c.content))); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAppendBeginsANewLine(t *testing.T) {
	for text, want := range map[string]string{"": "z\n", "a": "a\nz\n", "a\n": "a\nz\n", "a\r\nb": "a\r\nb\r\nz\n"} {
		if got := string(Append([]byte(text), []byte("z\n"))); got != want {
			t.Errorf("after %q: got %q, want %q", text, got, want)
		}
	}
}
