package urlmask

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSource(t *testing.T) {
	existing := filepath.Join(t.TempDir(), "12:00@main.bin")
	if err := os.WriteFile(existing, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ given, want string }{
		{"https://user:secret@host/a.bin", "https://host/a.bin"},
		{"/home/user:secret@host/a.bin", Hidden},
		{"/home/https:/user:sec/ret@host/a.bin", Hidden},
		{"host/a.bin?key=secret", Hidden},
		{"secret@host/a.bin", Hidden},
		{"/missing/12:00.bin", "/missing/12:00.bin"},
		{existing, existing},
	} {
		if got := Source(c.given); got != c.want {
			t.Errorf("Source(%q) = %q, want %q", c.given, got, c.want)
		}
	}
}
