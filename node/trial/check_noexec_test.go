package trial

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/node"
)

// The wrapper needs code in its data folder, as a nodeos with EOS VM OC does.
func TestCheckProgramWorksWithANoexecTemporaryFolder(t *testing.T) {
	program := wrapperScript(t, `[ "$3" != --data-dir ] || { mkdir -p "$4" && cp /bin/true "$4" && "$4/true"; } || exit 254
exec `+nodeosUnderTest(t)+` "$@"`)
	home, tmp := t.TempDir(), t.TempDir()
	if err := unix.Mount("none", tmp, "tmpfs", unix.MS_NOEXEC, ""); err != nil {
		t.Skip("only root can mount")
	}
	t.Cleanup(func() { _ = unix.Unmount(tmp, unix.MNT_DETACH) })
	t.Setenv("TMPDIR", tmp)
	if warnings, err := CheckProgram(t.Context(), node.Program{Path: program, Home: home}); len(warnings) > 0 || err != nil {
		t.Errorf("got the warnings %q and the error %v, want neither", warnings, err)
	}
	if left, err := os.ReadDir(home); len(left) > 0 || err != nil {
		t.Errorf("got %v, %v in the home, want nothing", left, err)
	}
}
