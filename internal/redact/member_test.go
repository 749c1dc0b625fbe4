package redact

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

const secret = "Zq7marker0fTheStoreKey41"

func TestText(t *testing.T) {
	Learn(Secrets{Own: []string{secret, "swordfish"}})
	for text, want := range map[string]string{
		"with swordfish":                     "with ***",
		"KEY=" + secret:                      "KEY=***",
		"https://me:password@example.org/?a": "https://***@example.org/?a",
		"the argument ('x') is invalid":      "the argument ('***') is invalid",
		"PVT_K1_" + strings.Repeat("a", 50):  "***",
		"write PUBLIC=KEY:PRIVATE":           "write PUBLIC=KEY:PRIVATE",
	} {
		if got := Text(text); got != want {
			t.Errorf("Text(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestAKeyIsFoundAfterAnEscapedLineBreak(t *testing.T) {
	quoted := `"keys:\n5K` + strings.Repeat("a", 49) + `\n"`
	for name, hide := range map[string]func(string) string{"Text": Text, "Output": Output, "NodeLine": NodeLine} {
		if got, want := hide(quoted), `"keys:\n***\n"`; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
	if !HasKey(quoted) {
		t.Errorf("HasKey(%s): got false, want true", quoted)
	}
}

func TestAKeyIsFoundAfterAnyEscapeSequence(t *testing.T) {
	key := "5K" + strings.Repeat("a", 49)
	password := "PW5" + strings.Repeat("a", 50)
	for _, before := range []string{
		"\x1b[31m", "\x1b[0;1m", "\x1b[2K", `\u001b[31m`, "KEY%3A", "%22", "%253A", `\u003d`, `\x3d`,
	} {
		for name, hide := range map[string]func(string) string{"Text": Text, "Output": Output, "NodeLine": NodeLine} {
			if got, want := hide(before+key), before+Hidden; got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
		if !HasKey(before+key) || !HasKey(before+password) {
			t.Errorf("HasKey misses a key or a password after %q", before)
		}
	}
	if got := Text("key_" + key); got != "key_"+Hidden {
		t.Errorf("after an underscore: got %q", got)
	}
	for _, public := range []string{"PUB_K1_" + key[:50], "SIG_K1_" + key + "aaa", "SIG_K1_aam" + key} {
		if got := Output(public); got != public || HasKey(public) {
			t.Errorf("%s is taken for a private key: got %q", public, got)
		}
	}
}

func TestFieldsHidesOnlySentences(t *testing.T) {
	Learn(Secrets{Own: []string{secret}})
	type part struct{ Problem string }
	type command struct {
		ID, Reason string
		Part       *part
	}
	original := command{secret, secret, &part{secret}}
	got := Fields[any](original).(command)
	if got.ID != secret || got.Reason != Hidden || got.Part.Problem != Hidden {
		t.Errorf("got %+v with %+v, want the ID kept and both sentences hidden", got, got.Part)
	}
	if original.Part.Problem != secret {
		t.Errorf("the original changed to %q", original.Part.Problem)
	}
}

func TestASettingOfNodeosIsHiddenOnlyInItsMessages(t *testing.T) {
	Learn(Secrets{NodeSettings: []string{"production"}})
	const text = "production has stopped"
	if got, want := Output(text), "*** has stopped"; got != want {
		t.Errorf("Output: got %q, want %q", got, want)
	}
	if got := Shared(Text(text)); got != text {
		t.Errorf("our own sentence: got %q, want %q", got, text)
	}
}

func TestHandler(t *testing.T) {
	Learn(Secrets{Own: []string{secret}})
	var out bytes.Buffer
	log := slog.New(Handler(slog.NewJSONHandler(&out, nil))).With("with", secret).WithGroup("g")
	log.Info(secret, "err", errors.New(secret), "lines", []string{secret}, slog.Group("inner", "text", secret),
		"numbers", []int{1})
	if got := out.String(); strings.Contains(got, secret) || !strings.Contains(got, `"numbers":[1]`) {
		t.Errorf("got %s, want no secret, and the numbers as a list", got)
	}
}

func TestRefreshLearnsARotatedSecret(t *testing.T) {
	current := "FirstSecretOfTheStore"
	Follow(func() Secrets { return Secrets{Own: []string{current}} })
	current = "SecondSecretOfTheStore"
	Refresh()
	if got := Output("FirstSecretOfTheStore SecondSecretOfTheStore"); got != "*** ***" {
		t.Errorf("got %q, want both hidden", got)
	}
}

func TestAStoresUserWithTheProgramsNameGarblesNoAdvice(t *testing.T) {
	var r Redactor
	r.Learn([]string{"roundtable", secret})
	if got := r.Redact("see roundtable logs; " + secret); got != "see roundtable logs; ***" {
		t.Errorf("got %q", got)
	}
}
