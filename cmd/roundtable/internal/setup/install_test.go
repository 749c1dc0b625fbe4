package setup

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"roundtable/internal/finalizerkey"
	"roundtable/test/files"
)

func TestRerunWithATemplateWithoutAKey(t *testing.T) {
	const first, plain = "PUB_BLS_first", "max-clients = 1\n"
	for name, generated := range map[string]bool{"a brought key goes": false, "an earlier release's key stays": true} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			files.Write(t, filepath.Join(home, "config.toml"), "[node]\npath = 'missing'\nconfig_template = 'nodeos.ini'\n")
			put := func(template string) []string {
				t.Helper()
				if err := putTemplate(t.Context(), Options{Home: home}, Text(template)); err != nil {
					t.Fatal(err)
				}
				if got, _ := os.ReadFile(filepath.Join(home, TemplateFile)); string(got) != template {
					t.Errorf("got the template %q, want %q", got, template)
				}
				keys, err := FinalizerKeys(home)
				if err != nil || len(keys) != 1 {
					t.Fatalf("got keys %q and %v, want one key", keys, err)
				}
				return keys
			}
			put("signature-provider = " + first + "=KEY:PVT_BLS_x\n")
			if generated {
				files.Write(t, filepath.Join(home, "finalizer.json"), `{"key": "`+first+`"}`)
			}
			keys := put(plain)
			if kept := keys[0] == first; kept != generated {
				t.Errorf("got %q, want the first key kept = %v", keys, generated)
			}
			if again := put(plain); !slices.Equal(again, keys) {
				t.Errorf("a third run: got %q, want %q", again, keys)
			}
			if err := os.Remove(filepath.Join(home, finalizerkey.File)); err != nil {
				t.Fatal(err)
			}
			if next := put(plain); slices.Equal(next, keys) {
				t.Errorf("after the key's file was deleted: got %q again, want a new key", next)
			}
		})
	}
}
