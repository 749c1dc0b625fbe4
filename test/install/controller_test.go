package install

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// controller is a copy of deploy/ansible, from which Ansible reaches the machines by SSH.
type controller struct {
	t       *testing.T
	dir     string
	env     []string
	secrets *regexp.Regexp // what must never be shown
}

// ansibleReleases are the Debian releases that have the oldest and the newest supported ansible-core.
var ansibleReleases = map[string]string{oldestAnsible: "bookworm", newestAnsible: "trixie"}

const oldestAnsible, newestAnsible = "2.14", "2.19"

// needAnsible returns the folder with the programs of a version of ansible-core, or of the one in
// ROUNDTABLE_TEST_ANSIBLE. The machine's own Ansible only provides the Python libraries.
func needAnsible(t *testing.T, version string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("runs Ansible")
	}
	for _, program := range []string{"ansible-playbook", "ssh", "apt-get"} {
		if _, err := exec.LookPath(program); err == nil {
			continue
		}
		if os.Getenv("CI") == "true" {
			t.Fatalf("%s is not installed", program)
		}
		t.Skipf("skipped: %s is not installed (Debian: apt-get install ansible-core openssh-client)", program)
	}
	version = cmp.Or(os.Getenv("ROUNDTABLE_TEST_ANSIBLE"), version)
	release, known := ansibleReleases[version]
	if !known {
		t.Fatalf("ROUNDTABLE_TEST_ANSIBLE must be %s or %s", oldestAnsible, newestAnsible)
	}
	dir, err := filepath.Abs(filepath.Join(root, ".tools", "install", "ansible-"+release))
	if err != nil {
		t.Fatal(err)
	}
	if out, err := command(t, 10*time.Minute, "./ansible.sh", release, dir); err != nil {
		t.Fatalf("ansible.sh: %v\n%s", err, out)
	}
	programs := filepath.Join(dir, "bin")
	if out := newController(t, programs).run("ansible-playbook --version"); !strings.Contains(out, "core "+version+".") {
		t.Fatalf("%s does not have ansible-core %s:\n%s", dir, version, out)
	}
	return programs
}

// newController returns a controller that fails the test if Ansible prints one of the secrets, a token, a join string, a
// PEM key or a deprecation warning.
func newController(t *testing.T, programs string, secrets ...string) *controller {
	t.Helper()
	home, err := os.MkdirTemp("", "rt-ansible-") // short, for the sockets of ssh
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	c := &controller{t: t, dir: filepath.Join(home, "ansible")}
	c.secrets = regexp.MustCompile(strings.Join(append(secrets, `\brt\w?1_\w{20}`, "PRIVATE KEY-"), "|"))
	must(t, "mkdir", c.dir)
	for _, name := range []string{ // not a developer's own inventory
		"ansible.cfg", "inventory.example.yml", "inventory.two-clusters.example.yml", "roles", "site.yml",
	} {
		must(t, "cp", "-r", filepath.Join(root, "deploy/ansible", name), c.dir)
	}
	c.write("vault-password", "vault password\n")
	must(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", c.path("ssh-key"))
	c.env = append(os.Environ(), "LC_ALL=C.UTF-8", "ANSIBLE_HOME="+home, "ANSIBLE_SSH_CONTROL_PATH_DIR="+home,
		"ANSIBLE_CONFIG="+c.path("ansible.cfg"), "ANSIBLE_VAULT_PASSWORD_FILE="+c.path("vault-password"),
		"ANSIBLE_SSH_COMMON_ARGS=-F "+c.path("ssh-config"), "ANSIBLE_TIMEOUT=120", "PATH="+programs+":"+os.Getenv("PATH"))
	return c
}

// connect lets Ansible log in to the machines as root. Each connection starts its own sshd, so it needs no route into
// Docker's network.
func (c *controller) connect(hosts []*machine) {
	c.t.Helper()
	config := ""
	for _, m := range hosts {
		m.write("/root/.ssh/authorized_keys", "600", must(c.t, "cat", c.path("ssh-key.pub")))
		config += fmt.Sprintf("Host %s\nProxyCommand docker exec -i %s sh -c 'mkdir -p /run/sshd; exec nice /usr/sbin/sshd -i'\n",
			m.run("hostname"), m.name)
	}
	c.write("ssh-config", config+fmt.Sprintf("Host *\nIdentityFile %s\nIdentitiesOnly yes\nIdentityAgent none\n"+
		"UserKnownHostsFile %s\nStrictHostKeyChecking accept-new\n", c.path("ssh-key"), c.path("known-hosts")))
}

// packNodeos makes nodeos.deb from a chain's stand-in.
func (c *controller) packNodeos(n *network) {
	c.t.Helper()
	c.write("nodeos/DEBIAN/control", "Package: nodeos\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: a stand-in\n")
	c.write("nodeos/usr/bin/nodeos", n.nodeos)
	c.run("mkdir -p nodeos/usr/local/bin; cp " + n.program + " nodeos" + standIn +
		"; chmod -R 755 nodeos; dpkg-deb -Znone --root-owner-group --build nodeos nodeos.deb")
}

func (c *controller) path(name string) string { return filepath.Join(c.dir, name) }

func (c *controller) write(name, content string) {
	c.t.Helper()
	if err := os.MkdirAll(filepath.Dir(c.path(name)), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(c.path(name), []byte(content), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// try runs a script in the controller's folder, at a low priority, since the clusters share this machine.
func (c *controller) try(script string) (string, error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nice", "bash", "-euc", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = c.dir, c.env, time.Minute
	began := time.Now()
	out, err := cmd.CombinedOutput()
	c.t.Logf("%s    (%.0f s)", script, time.Since(began).Seconds())
	c.noSecrets("the output of "+script, string(out))
	if _, warning, found := strings.Cut(string(out), "DEPRECATION WARNING"); found {
		c.t.Errorf("%s uses something deprecated: %.1000s", script, warning)
	}
	return string(out), err
}

// run is try for what must succeed.
func (c *controller) run(script string) string {
	c.t.Helper()
	out, err := c.try(script)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, tail(out))
	}
	return out
}

// refuses is try for what must fail with all these texts.
func (c *controller) refuses(script string, want ...string) string {
	c.t.Helper()
	out, err := c.try(script)
	unwrapped := strings.Join(strings.Fields(out), " ")
	for _, text := range want {
		if err == nil || !strings.Contains(unwrapped, text) {
			c.t.Fatalf("%s must fail with %q, and gave %v:\n%s", script, text, err, tail(out))
		}
	}
	return out
}

var unchangedHost = regexp.MustCompile(`(?m)^\S+ +: ok=\d+ +changed=0 `)

// changesNothing runs a playbook that must report no change on any of the members.
func (c *controller) changesNothing(script string, members int) {
	c.t.Helper()
	if out := c.run(script); len(unchangedHost.FindAllString(out, -1)) != members {
		c.t.Errorf("%s changed something:\n%s", script, tail(out))
	}
}

func (c *controller) noSecrets(where, text string) {
	c.t.Helper()
	if at := c.secrets.FindStringIndex(text); at != nil {
		c.t.Errorf("%s has a secret: %q", where, text[max(0, at[0]-300):at[1]])
	}
}

// tail returns the end of a long output.
func tail(out string) string { return out[max(0, len(out)-8000):] }
