package drill

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

func TestAReusedPIDIsNotTheOutsideNode(t *testing.T) {
	o := &outsideNode{dir: t.TempDir()}
	err := os.WriteFile(filepath.Join(o.dir, "nodeos.pid"), []byte(strconv.Itoa(os.Getpid())), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if got := o.pid("nodeos"); got != 0 {
		t.Errorf("a process in another folder: got pid %d, want 0", got)
	}
	t.Chdir(o.dir)
	if got, want := o.pid("nodeos"), os.Getpid(); got != want {
		t.Errorf("a process in the node's folder: got pid %d, want %d", got, want)
	}
}
