package tomlfile

import (
	"errors"
	"strings"
	"testing"
)

func TestNesting(t *testing.T) {
	key := func(parts int) string { return strings.Repeat("a.", parts-1) + "a" }
	for name, document := range map[string]func(depth int) string{
		"dotted key":      func(n int) string { return key(n) + " = 1" },
		"heading":         func(n int) string { return "[" + key(n) + "]" },
		"repeated table":  func(n int) string { return "[[" + key(n) + "]]" },
		"heading and key": func(n int) string { return "[" + key(n/2) + "]\n" + key(n-n/2) + " = 1" },
		"inline table":    func(n int) string { return "a = {" + key(n-1) + " = 1}" },
		"lists":           func(n int) string { return "a = " + strings.Repeat("[", n-1) + strings.Repeat("]", n-1) },
	} {
		for depth, want := range map[int]error{MaxNesting: nil, MaxNesting + 1: ErrTooDeep} {
			var v any
			if err := Unmarshal([]byte(document(depth)), &v); !errors.Is(err, want) {
				t.Errorf("%s, %d levels: got %v, want %v", name, depth, err, want)
			}
		}
	}
}
