package install

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const root = "../.."

// machine is a bare Debian in a container with systemd as PID 1.
type machine struct {
	t    *testing.T
	name string // of the container, and its host name
}

// command runs a program on this machine.
func command(t *testing.T, limit time.Duration, name string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), limit) // also while the test cleans up
	defer cancel()
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// must is command for what cannot fail.
func must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := command(t, 2*time.Minute, name, args...)
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return out
}

// hierarchy is what systemd needs of the control groups: its own hierarchy, or the only one.
var hierarchy = sync.OnceValue(func() []string {
	const own = "/sys/fs/cgroup/systemd"
	if _, err := os.Stat(own); err == nil {
		return []string{"--volume", own + ":" + own}
	}
	return []string{"--volume", "/sys/fs/cgroup:/sys/fs/cgroup", "--cgroupns", "host"}
})

// boot starts a machine, which runs until the test ends. The others in Docker's network reach it by its names, separated by spaces. options are
// those of docker run.
func boot(t *testing.T, network, names string, options ...string) *machine {
	t.Helper()
	return usualDebian.boot(t, network, names, options...)
}

func (d debian) boot(t *testing.T, network, names string, options ...string) *machine {
	t.Helper()
	name, _, _ := strings.Cut(names, " ")
	m := &machine{t, fmt.Sprintf("rt-%d-%s-%s", os.Getpid(), t.Name(), name)}
	args := []string{"run", "--detach", "--name", m.name, "--hostname", name, "--network", network, "--env", "container=docker", "--stop-signal", "SIGRTMIN+3",
		"--tmpfs", "/run", "--tmpfs", "/run/lock", "--tmpfs", "/tmp:" + d.tmp,
		// A real file system for data, logs and programs. On fuse-overlayfs, rename and unlink of a plain file can fail
		// with ENOTDIR, and one daemon serves all files, so that dpkg or docker exec can freeze a node.
		"--volume", "/var/lib", "--volume", "/home", "--volume", "/var/log", "--volume", "/usr/bin",
		// Mounts, for the sandboxes of services. Not the right to set the clock, which belongs to this machine.
		"--cap-add", "SYS_ADMIN", "--security-opt", "seccomp=unconfined", "--security-opt", "apparmor=unconfined"}
	args = slices.Concat(args, hierarchy(), options)
	if network != "none" {
		for alias := range strings.FieldsSeq(names) {
			args = append(args, "--network-alias", alias)
		}
	}
	t.Cleanup(func() {
		if t.Failed() {
			out, err := command(t, time.Minute, "docker", "exec", m.name, "sh", "-c",
				`journalctl --unit 'roundtable*' --unit nodeos --output cat | grep -Ev '(Received|Produced) block ' | tail -n 40`)
			t.Logf("the last log lines of %s, without those of blocks (error: %v):\n%s", m.name, err, out)
		}
		if out, err := command(t, time.Minute, "docker", "rm", "--force", "--volumes", m.name); err != nil {
			t.Errorf("%s is left: %v: %s", m.name, err, out)
		}
	})
	must(t, "docker", append(args, d.image())...)
	return m
}

// up waits until a machine has started its services.
func (m *machine) up() *machine {
	m.t.Helper()
	m.run("until [ -S /run/systemd/private ]; do sleep 0.1; done; systemctl is-system-running --wait")
	return m
}

// try runs a script as root in a new login shell, as a person would, and returns what it printed. The shell ends at the first failure.
func (m *machine) try(script, stdin string) (string, error) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "docker", "exec", "--interactive", "--workdir", "/root", m.name, "bash", "-euo", "pipefail", "-c", script)
	cmd.Stdin = strings.NewReader(stdin)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run()
	return strings.TrimSpace(out.String()), err
}

// run is try for what must succeed.
func (m *machine) run(script string) string {
	m.t.Helper()
	return m.enter(script, "")
}

// enter is run for a script that reads what a person types or pastes. Only -v shows the scripts that succeed: they would bury a failure.
func (m *machine) enter(script, stdin string) string {
	m.t.Helper()
	began := time.Now()
	out, err := m.try(script, stdin)
	transcript := fmt.Sprintf("%s# %s    (%.1f s)\n%s", m.name, script, time.Since(began).Seconds(), out)
	if err != nil {
		m.t.Fatalf("%v: %s", err, transcript)
	}
	if testing.Verbose() {
		m.t.Log(transcript)
	}
	return out
}

// expect is run for a command whose output must match an expression.
func (m *machine) expect(script, want string) {
	m.t.Helper()
	if out := m.run(script); !regexp.MustCompile(want).MatchString(out) {
		m.t.Errorf("%s: %s\ngave %q, want %q", m.name, script, out, want)
	}
}

// put copies a file of this machine.
func (m *machine) put(file, to string) {
	m.t.Helper()
	must(m.t, "docker", "cp", file, m.name+":"+to)
}

// write writes a file with a mode.
func (m *machine) write(file, mode, content string) {
	m.t.Helper()
	if out, err := m.try("install -D -m "+mode+" /dev/stdin "+file, content); err != nil {
		m.t.Fatalf("%s: %s: %v: %s", m.name, file, err, out)
	}
}

// in is the same machine in a part of the test.
func (m *machine) in(t *testing.T) *machine { return &machine{t, m.name} }

// trustedBy lets this machine's root log in to others by SSH.
func (m *machine) trustedBy(others ...*machine) {
	m.t.Helper()
	m.write("/root/.ssh/config", "600", "StrictHostKeyChecking accept-new\nLogLevel ERROR\n")
	m.run("test -e .ssh/id_ed25519 || ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519")
	key := m.run("cat .ssh/id_ed25519.pub")
	for _, other := range others {
		other.write("/root/.ssh/authorized_keys", "600", key+"\n")
		other.run("systemctl enable --now ssh")
	}
}

// newNetwork creates a network of Docker, which lasts until the test ends.
func newNetwork(t *testing.T) string {
	t.Helper()
	name := fmt.Sprintf("rt-%d-%s", os.Getpid(), t.Name())
	must(t, "docker", "network", "create", name)
	t.Cleanup(func() { must(t, "docker", "network", "rm", name) })
	return name
}

// gatewayOf returns the address at which the machines of a network reach the test's own servers.
func gatewayOf(t *testing.T, network string) string {
	t.Helper()
	return must(t, "docker", "network", "inspect", "--format", "{{(index .IPAM.Config 0).Gateway}}", network)
}
