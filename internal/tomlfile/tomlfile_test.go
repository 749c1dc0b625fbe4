package tomlfile

import (
	"errors"
	"strings"
	"testing"
)

func TestStringsStayAndCommentsAreHarmless(t *testing.T) {
	var doc struct{ A []string }
	err := Unmarshal([]byte("# Z\xfcrich\rA = [ # caf\xe9\r'“x”\u00a0?',\r\n] # \xff"), &doc)
	if err != nil || len(doc.A) != 1 || doc.A[0] != "“x”\u00a0?" {
		t.Errorf("got %+q and %v", doc.A, err)
	}
}

func TestErrorsLocateTheCauseAndShowNoSecret(t *testing.T) {
	const secret = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
	for text, want := range map[string]string{
		"A =\u00a01":                "line 1 is invalid at column 4: found U+00A0 (no-break space)",
		"\r\nA = “x”":               "line 2 is invalid at column 5: found U+201C",
		"A = \"ü”\n":                "line 1 is invalid at column 7: found U+201D",
		"A = ['ü', 'Z\xfcrich']":    "line 1 is invalid at column 13: found the byte 0xFC",
		"A = '''\n#\xfc'''":         "line 2 is invalid at column 2: found the byte 0xFC",
		"A = {'\xfc' = 1}":          "line 1 is invalid at column 7: found the byte 0xFC",
		"A = '–' x # “":             "line 1 is invalid at column 9: expected newline",
		"A = " + secret:             "line 1 is invalid",
		"A = 1" + secret[2:] + ".5": "line 1 is invalid",
		secret + " = 1":             "unknown key",
		"[A]\n[A." + secret + "]\n[A." + secret + "]": "already exists",
		"A = [": "line 1 is invalid",
	} {
		var doc struct{ A any }
		err := Unmarshal([]byte(text), &doc)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret[10:20]) {
			t.Errorf("%+q: got %v, want %s", text, err, want)
		}
	}
}

func TestValueCountsColumnsFromItsStart(t *testing.T) {
	if _, err := Value("[“a”]"); err == nil || !strings.Contains(err.Error(), "column 2: found U+201C") {
		t.Errorf("got %v", err)
	}
}

func FuzzUnmarshal(f *testing.F) {
	f.Add([]byte("[a]\rb = [\"\xfc\", {c = 1}] # \xe9\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if e, failed := errors.AsType[*Error](Unmarshal(text, new(map[string]any))); failed && min(e.Line, e.Column) < 1 {
			t.Errorf("got %v, want a position", e)
		}
	})
}
