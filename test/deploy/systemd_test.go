package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/config"
	"roundtable/internal/instance"
	"roundtable/manager"
	"roundtable/test/kit"
)

const unitFile = "../../deploy/systemd/roundtable.service"

// tool finds one of systemd's programs; the test is skipped if it is not installed.
func tool(t *testing.T, name string) string {
	t.Helper()
	return kit.FindTool(t, name, "systemd")
}

// unit reads the unit: its lines by key, where the last one counts.
func unit(t *testing.T) (text string, keys map[string]string) {
	t.Helper()
	b, err := os.ReadFile(unitFile)
	if err != nil {
		t.Fatal(err)
	}
	keys = map[string]string{}
	for line := range strings.Lines(string(b)) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(key, "#") {
			keys[key] = value
		}
	}
	return string(b), keys
}

// TestUnitVerifies: systemd accepts every line. It only warns about those it does not know.
func TestUnitVerifies(t *testing.T) {
	analyze := tool(t, "systemd-analyze")
	text, _ := unit(t)
	dir := t.TempDir()
	program := filepath.Join(dir, "roundtable")
	file := filepath.Join(dir, "roundtable.service")
	for _, err := range []error{
		os.WriteFile(program, []byte("#!/bin/sh\n"), 0o755),
		os.WriteFile(file, []byte(strings.ReplaceAll(text, "/usr/bin/roundtable", program)), 0o644),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command(analyze, "verify", "--man=no", file).CombinedOutput()
	if err != nil || len(strings.TrimSpace(string(out))) > 0 {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}

// TestInstanceUnit: the template has the settings of roundtable.service, with the names that the program expects.
func TestInstanceUnit(t *testing.T) {
	const name = instance.Name("testnet")
	settings := func(text string) []string {
		return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
			return strings.HasPrefix(line, "#") || strings.HasPrefix(line, "Description=")
		})
	}
	standard, keys := unit(t)
	want := strings.NewReplacer(
		"--home "+instance.DefaultHome, "--home "+name.Home(),
		"/etc/roundtable/environment", instance.EnvironmentDir+"/testnet.env",
		"User=roundtable", "User="+name.User(),
		"Group=roundtable", "Group="+name.User(),
		"SyslogIdentifier=roundtable", "SyslogIdentifier="+name.Service(),
		"StateDirectory=roundtable", "StateDirectory="+strings.TrimPrefix(name.Home(), "/var/lib/"),
		"InaccessiblePaths="+keys["InaccessiblePaths"],
		"TemporaryFileSystem="+instance.HomesDir+":ro\nInaccessiblePaths=-"+instance.DefaultHome+" -/etc/roundtable",
	).Replace(standard)
	template, err := os.ReadFile(absolute(t, "roundtable@.service"))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(settings(want), settings(name.Expand(string(template)))); diff != "" {
		t.Errorf("roundtable@.service (-want +got):\n%s", diff)
	}
}

// TestUnitIsHardened: 0 is closed, 10 is open; systemd itself calls up to 2.0 OK.
func TestUnitIsHardened(t *testing.T) {
	analyze := tool(t, "systemd-analyze")
	kit.NeedToolOption(t, "--offline", analyze)
	out, err := exec.Command(analyze, "security", "--offline=yes", "--no-pager", "--threshold=20", unitFile).CombinedOutput()
	if err != nil {
		t.Errorf("systemd-analyze security: %v\n%s", err, out)
	}
	if !strings.Contains(string(out), "Overall exposure level") {
		t.Errorf("it did not judge: %s", out)
	}
}

// TestUnitFitsTheProgram compares the unit's times and codes with the program's.
func TestUnitFitsTheProgram(t *testing.T) {
	_, keys := unit(t)
	span := func(key string) time.Duration {
		d, err := time.ParseDuration(strings.Replace(keys[key], "min", "m", 1))
		if err != nil {
			t.Errorf("%s=%q: %v", key, keys[key], err)
		}
		return d
	}
	if stop, need := span("TimeoutStopSec"), manager.StopBound(config.Default().Node.StopTimeout.D()); stop < need {
		t.Errorf("TimeoutStopSec=%s, and an ordered stop may take %s", stop, need)
	}
	if span("WatchdogSec") < manager.Stuck {
		t.Errorf("WatchdogSec=%s, and a controller may be busy for %s", keys["WatchdogSec"], manager.Stuck)
	}
	for key, want := range map[string]string{
		"Type": "notify", "KillMode": "process", "Restart": "on-failure", "WatchdogSignal": "SIGTERM",
		"ExecStart": "/usr/bin/roundtable run --home /var/lib/roundtable", "LimitCORE": "0", "User": "roundtable",
		"RestartPreventExitStatus": "",         // Go's exit code for a crash is the one for wrong usage
		"OOMPolicy":                "continue", // a killed backup worker must not stop the manager
	} {
		if keys[key] != want {
			t.Errorf("%s=%s, want %s", key, keys[key], want)
		}
	}
}

// TestUserAndFolders creates them below a folder, as the installation does below /.
func TestUserAndFolders(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("skipped: only root can make users' folders")
	}
	users, files := tool(t, "systemd-sysusers"), tool(t, "systemd-tmpfiles")
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, "etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][]string{{users, "--root=" + root, absolute(t, "roundtable.sysusers")}, {files, "--create", "--root=" + root, absolute(t, "roundtable.tmpfiles")}} {
		if out, err := exec.Command(c[0], c[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", c, err, out)
		}
	}
	passwd, err := os.ReadFile(filepath.Join(root, "etc/passwd"))
	if err != nil || !strings.Contains(string(passwd), "roundtable:x:") || !strings.Contains(string(passwd), ":/var/lib/roundtable:/usr/sbin/nologin") {
		t.Errorf("passwd: %v\n%s", err, passwd)
	}
	info, err := os.Stat(filepath.Join(root, "var/lib/roundtable"))
	if err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the home: %v %v", info, err)
	}
	if to, err := os.Readlink(filepath.Join(root, "etc/roundtable/config.toml")); err != nil || to != "/var/lib/roundtable/config.toml" {
		t.Errorf("the configuration: %q %v", to, err)
	}
}

func absolute(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join(filepath.Dir(unitFile), name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}
