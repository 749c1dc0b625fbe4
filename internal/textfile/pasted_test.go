package textfile

import (
	"errors"
	"strings"
	"testing"
)

func TestCleanUndoesOnlySpacesAndInvisibleCharacters(t *testing.T) {
	for text, want := range map[string]string{
		"a\u00a0b\u202fc\u3000":                   "a b c ",
		"\ufeffa\u200bb\u00adc\u200e\u2066\ufe0f": "abc",
		"“Zürich” – \xfc\t\r\n":                   "“Zürich” – \xfc\t\r\n",
	} {
		if got := Clean(text); got != want {
			t.Errorf("%+q: got %+q, want %+q", text, got, want)
		}
	}
}

func TestChecksNameTheCharacter(t *testing.T) {
	for _, c := range []struct {
		check      func(string) error
		text, want string
	}{
		{CheckUTF8, "“Zürich”\u00a0\ufffd", ""},
		{CheckUTF8, "Z\xfcrich", "the byte 0xFC, which is not UTF-8"},
		{CheckPasted, "https://example.org/Zürich", ""},
		{CheckPasted, "a–b", "U+2013 (en dash)"},
		{CheckPasted, "a\u00adb", "U+00AD (soft hyphen)"},
		{CheckASCII, "Zürich", "U+00FC"},
		{CheckASCII, "a\x1b", "U+001B"},
		{CheckPath, "", ""},
		{CheckPath, " Anna’s\u00a0disk – é", ""},
		{CheckPath, "\u00a0/srv", "U+00A0 (no-break space)"},
		{CheckPath, "/srv”", "U+201D (right double quotation mark)"},
		{CheckLocation, "file:///a–b", ""},
		{CheckLocation, "s3://a–b", "U+2013"},
	} {
		err := c.check(c.text)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+q: got %v, want %q", c.text, err, c.want)
		}
	}
}

func TestExplainSkipsCommentsAndShowsNoText(t *testing.T) {
	refusal := errors.New("no key")
	err := Explain(refusal, "# “ours”\nsecret–secret\n")
	const want = "no key: line 2: it has U+2013 (en dash); replace typographic quotes and dashes with plain ones"
	if !errors.Is(err, refusal) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := Explain(nil, "–"); err != nil {
		t.Errorf("got %v for no error", err)
	}
}
