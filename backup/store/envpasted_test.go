package store

import (
	"strings"
	"testing"
)

func TestWrongLettersAndHiddenLinesInCredentialsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"AWS_ACCESS_KEY_ID=\uff21KIA\n":            "line 1: AWS_ACCESS_KEY_ID: it has U+FF21",
		"\n# note\u2028AWS_REGION=x\n":             "line 2: a comment ends with U+2028",
		"AWS_PROFILE=a # note\u2029AWS_REGION=x\n": "line 1: a comment ends with U+2029",
	} {
		if err := CheckEnvText(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+q: got %v, want %s", text, err, want)
		}
	}
	if err := CheckEnvText("AWS_PROFILE=zürich # note\u2028# more\u2028\n"); err != nil {
		t.Error(err)
	}
}
