package setup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/internal/fsutil"
	"roundtable/node/finalizer"
	"roundtable/test/kit"
)

func TestRerunWithATemplateWithoutAKey(t *testing.T) {
	const first, plain = "PUB_BLS_first", "max-clients = 1\n"
	const line = "signature-provider = " + first + "=KEY:PVT_BLS_x\n"
	for name, tc := range map[string]struct {
		file, text string
		standing   finalizer.KeyStatus
		kept       bool
	}{
		"an unchecked key is set aside":  {},
		"another node's key goes":        {standing: finalizer.InUse},
		"a checked key stays":            {standing: finalizer.Own, kept: true},
		"the running node's key stays":   {file: "node/config/config.ini", text: line, kept: true},
		"an earlier release's key stays": {file: "finalizer.json", text: `{"key": "` + first + `"}`, kept: true},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			kit.WriteFile(t, filepath.Join(home, "config.toml"), "[node]\npath = 'missing'\nconfig_template = 'nodeos.ini'\n")
			put := func(template string) []string {
				t.Helper()
				if err := putTemplate(t.Context(), Options{Home: home}, Text(template)); err != nil {
					t.Fatal(err)
				}
				if got, _ := os.ReadFile(filepath.Join(home, TemplateFile)); string(got) != template &&
					(!tc.kept || !strings.HasPrefix(string(got), template)) {
					t.Errorf("got the template %q, want %q", got, template)
				}
				keys, err := FinalizerKeys(home)
				if err != nil || len(keys) != 1 {
					t.Fatalf("got keys %q and %v, want one key", keys, err)
				}
				return keys
			}
			put(line)
			if tc.file != "" {
				kit.WriteFile(t, filepath.Join(home, tc.file), tc.text)
			}
			if err := finalizer.SetStatus(home, first, tc.standing); err != nil {
				t.Fatal(err)
			}
			keys := put(plain)
			if kept := keys[0] == first && fsutil.IsMissing(filepath.Join(home, finalizer.File)); kept != tc.kept {
				t.Errorf("got %q, want the first key kept in the template = %v", keys, tc.kept)
			}
			if copies, _ := filepath.Glob(filepath.Join(home, "replaced", "*")); len(copies) != 1 {
				t.Errorf("got the copies %q, want one of the old template", copies)
			}
			if again := put(plain); !slices.Equal(again, keys) {
				t.Errorf("a third run: got %q, want %q", again, keys)
			}
			if tc.kept {
				return
			}
			if err := os.Remove(filepath.Join(home, finalizer.File)); err != nil {
				t.Fatal(err)
			}
			if next := put(plain); slices.Equal(next, keys) {
				t.Errorf("after the key's file was deleted: got %q again, want a new key", next)
			}
		})
	}
}
