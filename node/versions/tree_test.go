package versions

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// NFS and thin volumes accept a write, and report its loss only at fsync.
func TestAVersionIsNotInstalledIfAFileCannotBeSynced(t *testing.T) {
	const lines = "vote-threads = 4\n"
	asset := tarOf(t, reg("run.toml", []byte("[node]\nbinary = \"nodeos\"\nconfig = \"overlay.ini\"\n")),
		exe("nodeos", nodeos("v1.2.2")), reg("overlay.ini", []byte(lines)))
	for _, broken := range []bool{false, true} {
		t.Run("broken="+strconv.FormatBool(broken), func(t *testing.T) {
			r, w, err := os.Pipe() // like such a disk, a pipe accepts write and fchmod, and fails fsync
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			defer w.Close()
			h, swapped := home(t), false
			_, err = h.Stage(t.Context(), put(t, "nodeos.tar", asset), func(int64, int64, string) {
				open, _ := filepath.Glob("/proc/self/fd/*")
				for _, link := range open {
					if to, _ := os.Readlink(link); broken && strings.HasPrefix(to, h.dir) && strings.HasSuffix(to, "/overlay.ini") {
						fd, _ := strconv.Atoi(filepath.Base(link))
						swapped = unix.Dup3(int(w.Fd()), fd, unix.O_CLOEXEC) == nil
					}
				}
			})
			switch {
			case broken && !swapped:
				t.Fatal("the file was not open during a progress report")
			case broken && err != nil:
				return
			case err != nil:
				t.Fatal(err)
			}
			if got, _ := os.ReadFile(filepath.Join(h.folder("v1.2.2"), "overlay.ini")); string(got) != lines {
				t.Errorf("fsync failed, yet the version is installed, with overlay.ini = %q", got)
			}
		})
	}
}

func TestAnArchiveWithAFileThatWouldBeLostIsRefused(t *testing.T) {
	run := reg("v1/run.toml", []byte("[node]\nbinary = \"nodeos\"\n"))
	binary := exe("v1/nodeos", nodeos("v1.2.2"))
	library := reg("lib/libchain.so", []byte("code"))
	for want, asset := range map[string][]byte{
		"lib/libchain.so":    tarOf(t, run, binary, library),
		"data after the end": append(tarOf(t, run, binary), tarOf(t, library)...),
	} {
		_, err := home(t).Stage(t.Context(), put(t, "nodeos.tar", asset), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
