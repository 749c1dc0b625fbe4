package finalizer

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestAddTo(t *testing.T) {
	const line = "signature-provider = " + ours + "=KEY:PVT_BLS_secret"
	for name, tc := range map[string]struct {
		template, file string
		mode           fs.FileMode
		wantErr        string
	}{
		"no final newline":   {"max-clients = 1", line, 0o600, ""},
		"the key is in both": {line, line, 0o600, ""},
		"only a private key": {"", "PVT_BLS_secret", 0o600, "line 1"},
		"another option":     {"", line + "\nmax-clients = 1", 0o600, "line 2"},
		"others can read it": {"", line, 0o644, File},
	} {
		home := t.TempDir()
		kit.WriteFileMode(t, filepath.Join(home, File), tc.file, tc.mode)
		got, err := AddTo(tc.template, home)
		if tc.wantErr == "" {
			if err != nil || !slices.Equal(Keys(got), []string{ours}) {
				t.Errorf("%s: got keys %q and %v, want the key once", name, Keys(got), err)
			}
		} else if err == nil || !strings.Contains(err.Error(), tc.wantErr) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error with %q and without the private key", name, err, tc.wantErr)
		}
	}
}

func TestGenerateFillsAFileWithoutAKey(t *testing.T) {
	home := t.TempDir()
	kit.WriteFileMode(t, filepath.Join(home, File), RetireLine(ours), 0o600)
	for range 2 {
		if err := Generate(home); err != nil {
			t.Fatal(err)
		}
		generated, _ := Generated(home)
		got, err := AddTo("", home)
		if err != nil || !slices.Equal(Keys(got), []string{generated.Key}) || !IsRetired(got, ours) {
			t.Errorf("got keys %q, retired = %v and %v; want one new key and the comment", Keys(got), IsRetired(got, ours), err)
		}
	}
}

func TestTakenHint(t *testing.T) {
	for _, tc := range []struct {
		file, want string
		all        []string
	}{
		{File, "your finalizer-key.ini and give", []string{ours}},
		{"nodeos.ini", "your nodeos.ini; or stop", []string{ours, theirs}},
	} {
		home := t.TempDir()
		kit.WriteFile(t, filepath.Join(home, tc.file), "signature-provider = "+ours+"=KEY:PVT_BLS_x")
		if got := InUseHint(home, ours, tc.all); !strings.Contains(got, tc.want) {
			t.Errorf("got %q, want it to contain %q", got, tc.want)
		}
	}
}
