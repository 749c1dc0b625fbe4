package command

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"roundtable/chain/nodefiles"
	"roundtable/fsm"
	"roundtable/jobs/spec"
)

func TestACommandCannotReadKeys(t *testing.T) {
	r := confinedRig(t)
	outside := r.file(t, "etc/roundtable/keys", "secret")
	linked := r.file(t, "etc/real/tls.key", "secret")
	must(t, os.Symlink("real", filepath.Join(r.root, "etc/link")))
	must(t, os.Symlink(outside, filepath.Join(r.root, "etc/alias")))
	named := r.file(t, "home/jobs.d/named.key", "secret")
	hidden := []string{
		outside, linked, named, filepath.Join(r.root, "etc/alias"), r.file(t, "home/keys", "secret"),
		r.file(t, "home/jobs.d/unused", "# new\r\n"+testKey+"\r\n"), r.file(t, "home/jobs/work/other/f", "secret"),
		r.file(t, "home/node/data/config/config.ini", "secret"), r.file(t, "elsewhere", "secret"),
		r.file(t, "home/jobs.d/keys/deep/from-cleos", "Private key: "+testKey+"\n"),
		r.file(t, "home/jobs.d/notepad", "\xff\xfe"+strings.Join(strings.Split(testKey, ""), "\x00")+"\x00"),
		fmt.Sprintf("/proc/%d/cmdline", os.Getpid()), fmt.Sprintf("/proc/%d/environ", os.Getpid()),
	}
	open := []string{
		r.file(t, "etc/roundtable/notes", ""), r.file(t, "etc/other/deep/file", ""),
		r.file(t, "home/jobs.d/lib.sh", ""), r.file(t, "home/jobs.d/keys/bot.env", "PAIR=eosusd\nKEY="+testKey),
		r.file(t, "home/node/data/snapshots/s.bin", ""), r.file(t, "home/jobs/work/j/own", ""), "/dev/null",
	}
	data := filepath.Join(r.home, "node/data")
	r.guard.Shared = []string{data}
	r.guard.Secrets = append(r.guard.Secrets, outside, filepath.Join(r.root, "etc/link/tls.key"), named, data+"/config")
	r.command.Read = []string{filepath.Join(r.root, "etc"), r.guard.Jobs, data}
	for _, path := range hidden {
		r.expectFailure(t, r.run(t.Context(), "cat", path), "Permission denied")
	}
	expect(t, r.run(t.Context(), append([]string{"cat"}, open...)...), fsm.EndFinal, "")
	expect(t, r.run(t.Context(), "ls", r.guard.Jobs), fsm.EndFinal, "")
	r.expectFailure(t, r.run(t.Context(), "ls", r.home), "Permission denied")

	r.command.Read = []string{r.root}
	expect(t, r.run(t.Context(), "cat", filepath.Join(r.root, "elsewhere")), fsm.EndFinal, "")
	r.expectFailure(t, r.run(t.Context(), "cat", filepath.Join(r.home, "keys")), "Permission denied")
	r.expectFailure(t, r.run(t.Context(), "ls", r.home), "Permission denied")
}

func TestKeysStayHiddenInAJobsFolderAmongTheSystemFiles(t *testing.T) {
	usr := nodefiles.Resolve(t.TempDir())
	before := systemFiles
	systemFiles = []string{usr}
	t.Cleanup(func() { systemFiles = before })
	g := Guard{Jobs: filepath.Join(usr, "local/etc/jobs.d")}
	key := filepath.Join(g.Jobs, "keys/spare.key")
	must(t, os.MkdirAll(filepath.Dir(key), 0o700))
	must(t, os.WriteFile(key, []byte(testKey), 0o600))

	p := plan{Program: "/bin/true", Args: []string{"true"}, Dir: t.TempDir()}
	rules, err := g.rules(p, spec.Command{}, t.TempDir())
	must(t, err)
	for path := key; path != "/"; path = filepath.Dir(path) {
		if slices.Contains(rules, rule{path, accessRead}) {
			t.Errorf("got read access to %s, want none to the key %s", path, key)
		}
	}
}

func TestAJobsFolderBehindALink(t *testing.T) {
	r := confinedRig(t)
	r.file(t, "shared/script", "cat \"$1\"")
	r.file(t, "shared/jobs.key", testKey)
	r.file(t, "shared/other.toml", "")
	must(t, os.Remove(r.guard.Jobs))
	must(t, os.Symlink(filepath.Join(r.root, "shared"), r.guard.Jobs))
	in := func(name string) string { return filepath.Join(r.guard.Jobs, name) }
	expect(t, r.run(t.Context(), "sh", in("script"), in("other.toml")), fsm.EndFinal, "")
	r.expectFailure(t, r.run(t.Context(), "sh", in("script"), in("jobs.key")), "Permission denied")
	r.expectFailure(t, r.shell(t.Context(), "cat "+in("other.toml")), "Permission denied")
}

func TestACommandWritesOnlyWhereItMay(t *testing.T) {
	r := confinedRig(t)
	readOnly, writable := r.file(t, "in/file", "text"), r.file(t, "out/file", "")
	r.command.Read, r.command.Write = []string{filepath.Dir(readOnly)}, []string{filepath.Dir(writable)}
	expect(t, r.shell(t.Context(), `echo >"$1" && mkdir d && echo >d/f && mv d/f "$1.new"`, writable), fsm.EndFinal, "")
	for _, script := range []string{`echo >>"$1"`, `rm -f "$1"`, `echo >"$2/new"`, `echo >../new`} {
		r.expectFailure(t, r.shell(t.Context(), script, readOnly, r.guard.Jobs), "Permission denied")
	}
}

func TestADenialPointsToReadAndWrite(t *testing.T) {
	r := confinedRig(t)
	r.file(t, "home/jobs.d/helper.py", "")
	r.file(t, "home/jobs.d/config.json", "{}")
	for _, args := range [][]string{
		{"sh", "-c", "touch " + r.root + "/lock 2>&1"},
		{"python3", r.file(t, "home/jobs.d/main.py", "import helper")},
		{"node", r.file(t, "home/jobs.d/main.js", "require('./config.json')")},
	} {
		if _, err := findProgram(args[0], defaultPath); err == nil {
			r.command.Memory = 8 << 30
			expect(t, r.run(t.Context(), args...), fsm.EndError, `missing from "read" or "write" in [command]`)
		}
	}
}

func TestAJobThatAsksForASecretIsRefused(t *testing.T) {
	r := newRig(t)
	key := r.file(t, "etc/key", "")
	r.guard.Secrets, r.guard.Shared = append(r.guard.Secrets, key), []string{filepath.Join(r.root, "data")}
	must(t, os.Symlink(r.home, filepath.Join(r.root, "link")))
	for _, path := range []string{key, r.home, filepath.Join(r.root, "link/tls"), "/proc"} {
		r.command.Read = []string{path}
		expect(t, r.run(t.Context(), "true"), fsm.EndError, "may not read")
	}
	r.command.Read = nil
	for _, path := range []string{key, filepath.Dir(key), r.root, r.guard.Jobs, filepath.Join(r.root, "data/blocks")} {
		r.command.Write = []string{path}
		expect(t, r.run(t.Context(), "true"), fsm.EndError, "may not write")
	}
	r.command.Write = []string{filepath.Join(r.root, "missing")}
	expect(t, r.run(t.Context(), "true"), fsm.EndError, "must exist")
}

func TestACommandCannotOpenAUnixSocket(t *testing.T) {
	r := confinedRig(t)
	r.command.Memory = 1 << 46           // for the race detector
	dir, err := os.MkdirTemp("", "sock") //nolint:usetesting // the path of a socket must be short
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	for network, address := range map[string]string{"unix": filepath.Join(dir, "api.sock"), "tcp": "127.0.0.1:0"} {
		l, err := new(net.ListenConfig).Listen(t.Context(), network, address)
		must(t, err)
		if got := r.run(t.Context(), self(t), "act", "dial", network, l.Addr().String()); network == "unix" {
			r.expectFailure(t, got, "permission denied")
		} else {
			expect(t, got, fsm.EndFinal, "")
		}
		must(t, l.Close())
	}
}

func TestACommandHasNoPrivileges(t *testing.T) {
	r := confinedRig(t)
	expect(t, r.run(t.Context(), "grep", "-q", "^CapPrm:.0*$", "/proc/self/status"), fsm.EndFinal, "")
	if version, _ := landlockVersion(); version < 6 {
		t.Skip("this kernel's Landlock does not govern signals")
	}
	other := exec.CommandContext(t.Context(), "sleep", "3600")
	must(t, other.Start())
	t.Cleanup(func() { _ = other.Wait() })
	r.expectFailure(t, r.shell(t.Context(), `kill -0 "$1"`, strconv.Itoa(other.Process.Pid)), "not permitted")
}

func TestAHostThatCannotConfineRunsOnlyWhatIsAllowed(t *testing.T) {
	before := Unconfined
	Unconfined = func() string { return "the kernel has no Landlock" }
	t.Cleanup(func() { Unconfined = before })
	for allowed, want := range map[bool]fsm.AttemptEnd{false: fsm.EndError, true: fsm.EndFinal} {
		r := newRig(t)
		r.command.AllowUnconfined = allowed
		expect(t, r.run(t.Context(), "touch", "started"), want, "")
		if _, err := os.Stat(filepath.Join(r.work, "started")); (err == nil) != allowed {
			t.Errorf("allowed %t: the command's file: %v", allowed, err)
		}
	}
}
