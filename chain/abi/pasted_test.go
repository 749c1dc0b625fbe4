package abi_test

import (
	"strings"
	"testing"
)

func TestARefusalNamesAPastedCharacter(t *testing.T) {
	for _, c := range []struct{ typ, json, want string }{
		{"asset", quoted("0.0001\u00a0SYS"), "U+00A0 (no-break space)"},
		{"name", quoted("alice\u200b"), "U+200B"},
		{"name", quoted("\u0430lice"), "cyrillic small letter a"},
		{"uint8", quoted("\uff11"), "U+FF11"},
		{"point", "{\"\u0445\": 1}", "U+0445"},
	} {
		if _, err := typeOf(c.typ).Encode([]byte(c.json)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+q: got %v, want %s", c.json, err, c.want)
		}
	}
	const memo = "a\u00a0b\u200b"
	if data, err := typeOf("string").Encode([]byte(quoted(memo))); err != nil || string(data[1:]) != memo {
		t.Errorf("got %+q and %v, want the memo as it is", data, err)
	}
}
