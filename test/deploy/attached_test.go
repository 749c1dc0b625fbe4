package deploy

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// scriptHost is a root folder on which the package's scripts run. Programs that would act on this machine are replaced.
type scriptHost struct {
	t    *testing.T
	root string
}

func newScriptHost(t *testing.T) scriptHost {
	h := scriptHost{t, t.TempDir()}
	for _, program := range []string{"systemctl", "deb-systemd-invoke", "systemd-sysusers"} {
		h.write("bin/"+program, "#!/bin/sh\n")
	}
	return h
}

func (h scriptHost) write(name, text string) {
	h.t.Helper()
	file := filepath.Join(h.root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
		h.t.Fatal(err)
	}
}

func (h scriptHost) run(script string, args ...string) (string, error) {
	cmd := exec.CommandContext(h.t.Context(), "sh", append([]string{filepath.Join(root, "deploy/debian/package", script)}, args...)...)
	cmd.Env = append(os.Environ(), "DPKG_ROOT="+h.root, "PATH="+h.root+"/bin:"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestAttachedHostKeepsThePackage(t *testing.T) {
	for _, sign := range []string{
		"var/lib/roundtable/attached.json", "etc/systemd/system/roundtable.service.d/attached.conf",
		"var/lib/roundtable-instances/testnet/attached.json",
	} {
		h := newScriptHost(t)
		h.write("var/lib/roundtable-instances/old.detached-20260101-000000/attached.json", "")
		if out, err := h.run("prerm", "remove"); err != nil {
			t.Errorf("a host that is not attached: %v\n%s", err, out)
		}
		h.write(sign, "")
		if out, err := h.run("prerm", "remove"); err == nil || !strings.Contains(out, "roundtable detach") {
			t.Errorf("%s: the removal is not refused: %v\n%s", sign, err, out)
		}
		if out, err := h.run("prerm", "upgrade", "2.0"); err != nil {
			t.Errorf("%s: an upgrade is refused: %v\n%s", sign, err, out)
		}
	}
}

// TestInstallationKeepsTheOwnerOfAnAttachedHome runs postinst with the real systemd-tmpfiles.
func TestInstallationKeepsTheOwnerOfAnAttachedHome(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("skipped: only root can change owners")
	}
	const packageUser, nodeUser = 901, 4242
	h := newScriptHost(t)
	h.write("etc/passwd", "root:x:0:0::/:/bin/sh\nroundtable:x:901:901::/:/bin/false\n")
	h.write("etc/group", "root:x:0:\nroundtable:x:901:\n")
	h.write("bin/systemd-tmpfiles", `#!/bin/sh
for arg; do
	shift
	case $arg in -*) set -- "$@" "$arg" ;; esac
done
exec '`+tool(t, "systemd-tmpfiles")+`' --root="$DPKG_ROOT" "$@" '`+absolute(t, "roundtable.tmpfiles")+"'\n")
	home := filepath.Join(h.root, "var/lib/roundtable")
	install := func(want uint32, args ...string) {
		t.Helper()
		out, err := h.run("postinst", args...)
		var info fs.FileInfo
		if err == nil {
			info, err = os.Stat(home)
		}
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if owner, ok := info.Sys().(*syscall.Stat_t); !ok || owner.Uid != want {
			t.Errorf("postinst %q: the home does not belong to user %d", args, want)
		}
	}
	install(packageUser, "configure")
	h.write("var/lib/roundtable/attached.json", "{}")
	if err := os.Chown(home, nodeUser, nodeUser); err != nil {
		t.Fatal(err)
	}
	install(nodeUser, "configure", "1.0")
	install(nodeUser, "configure") // after a forced purge
}
