package nodebackup

import (
	"path/filepath"
	"testing"

	"roundtable/test/files"
)

func TestARelativeSourceInTheArgumentsIsFoundInTheHome(t *testing.T) {
	home := filepath.Join(t.TempDir(), "my home")
	service := t.TempDir()
	t.Chdir(service)
	files.Mkdir(t, home)
	files.Write(t, filepath.Join(home, "first"), "{}")
	files.Write(t, filepath.Join(home, "both"), "{}")
	files.Write(t, filepath.Join(service, "both"), "{}")
	for name, folder := range map[string]string{"first": home, "both": service, "missing": service} {
		for _, option := range []string{optGenesis, optSnapshot} {
			_, found := splitOneOffs(withFilesInHome(home, []string{option + "=" + name, "--chain-threads=3"}))
			if got, want := found.path(option), filepath.Join(folder, name); got != want {
				t.Errorf("%s=%s: got %q, want %q", option, name, got, want)
			}
		}
	}
}
