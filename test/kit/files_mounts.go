package kit

import (
	"bytes"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

const ownMountsVariable = "ROUNDTABLE_TEST_OWN_MOUNTS"

// HasOwnMounts reports whether this process has a private mount namespace. If not, it runs the test again in a process
// that has one, and the caller must return. A thread's namespace would not do: other goroutines do not see its mounts.
func HasOwnMounts(t *testing.T) bool {
	t.Helper()
	if os.Getenv(ownMountsVariable) != "" {
		return true
	}
	var output bytes.Buffer
	child := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.v", "-test.run", "^"+t.Name()+"$")
	child.Env = append(os.Environ(), ownMountsVariable+"=1")
	child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	child.Stdout = &output
	child.Stderr = &output
	if child.Start() != nil {
		t.Skip("only root can mount")
	}
	err := child.Wait()
	if err != nil || !bytes.Contains(output.Bytes(), []byte("--- PASS: "+t.Name())) {
		t.Errorf("with its own mounts, the test did not pass: %v\n%s", err, &output)
	}
	return false
}
