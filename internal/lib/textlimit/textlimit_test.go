package textlimit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadFileRefusesALargeFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nodeos.ini")
	for size, want := range map[int64]error{MaxSize: nil, MaxSize + 1: ErrTooLarge, 3 << 30: ErrTooLarge} {
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, size)); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadFile(file); !errors.Is(err, want) {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
}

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
			if err := UnmarshalTOML([]byte(document(depth)), &v); !errors.Is(err, want) {
				t.Errorf("%s, %d levels: got %v, want %v", name, depth, err, want)
			}
		}
	}
}
