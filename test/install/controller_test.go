package install

import (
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

func needAnsible(t *testing.T) {
	t.Helper()
	for _, program := range []string{"ansible-playbook", "ssh"} {
		if _, err := exec.LookPath(program); err == nil {
			continue
		}
		if os.Getenv("CI") == "true" && !testing.Short() {
			t.Fatalf("%s is not installed", program)
		}
		t.Skipf("skipped: %s is not installed (Debian: apt-get install ansible-core openssh-client)", program)
	}
}

// newController returns a controller that fails the test if Ansible prints one of the secrets, a token, a join string or a
// PEM key.
func newController(t *testing.T, secrets ...string) *controller {
	t.Helper()
	home, err := os.MkdirTemp("", "rt-ansible-") // short, for the sockets of ssh
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	c := &controller{t: t, dir: filepath.Join(home, "ansible")}
	c.secrets = regexp.MustCompile(strings.Join(append(secrets, `\brt\w?1_\w{20}`, "PRIVATE KEY-"), "|"))
	must(t, "mkdir", c.dir)
	for _, name := range []string{"ansible.cfg", "inventory.example.yml", "roles", "site.yml"} { // not a developer's own inventory
		must(t, "cp", "-r", filepath.Join(root, "deploy/ansible", name), c.dir)
	}
	c.write("vault-password", "vault password\n")
	must(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", c.path("ssh-key"))
	c.env = append(os.Environ(), "LC_ALL=C.UTF-8", "ANSIBLE_HOME="+home, "ANSIBLE_SSH_CONTROL_PATH_DIR="+home,
		"ANSIBLE_CONFIG="+c.path("ansible.cfg"), "ANSIBLE_VAULT_PASSWORD_FILE="+c.path("vault-password"),
		"ANSIBLE_SSH_COMMON_ARGS=-F "+c.path("ssh-config"), "ANSIBLE_TIMEOUT=120")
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

var unchangedHost = regexp.MustCompile(`(?m)^bp\d\.example\.org +: ok=\d+ +changed=0 `)

// changesNothing runs a playbook that must report no change on any of the three hosts.
func (c *controller) changesNothing(script string) {
	c.t.Helper()
	if out := c.run(script); len(unchangedHost.FindAllString(out, -1)) != 3 {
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
