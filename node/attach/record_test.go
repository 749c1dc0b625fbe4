package attach

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAHomeThatIsTheDataFolderIsNotBlamedOnAnotherRun(t *testing.T) {
	data := t.TempDir()
	link := filepath.Join(t.TempDir(), "home")
	must(t, os.Symlink(data, link))
	for _, home := range []string{data, link} {
		_, err := Lock(home, data)
		wantRefusal(t, home, err, "are the same folder")
	}
}
