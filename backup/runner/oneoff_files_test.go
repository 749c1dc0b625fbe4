package runner

import (
	"path/filepath"
	"testing"

	"roundtable/test/kit"
)

func TestARelativeSourceInTheArgumentsIsFoundInTheHome(t *testing.T) {
	home := filepath.Join(t.TempDir(), "my home")
	service := t.TempDir()
	t.Chdir(service)
	kit.Mkdir(t, home)
	kit.WriteFile(t, filepath.Join(home, "first"), "{}")
	kit.WriteFile(t, filepath.Join(home, "both"), "{}")
	kit.WriteFile(t, filepath.Join(service, "both"), "{}")
	for name, folder := range map[string]string{"first": home, "both": service, "missing": service} {
		for _, option := range []string{optGenesis, optSnapshot} {
			_, found := splitOneOffs(withFilesInHome(home, []string{option + "=" + name, "--chain-threads=3"}))
			if got, want := found.path(option), filepath.Join(folder, name); got != want {
				t.Errorf("%s=%s: got %q, want %q", option, name, got, want)
			}
		}
	}
}
