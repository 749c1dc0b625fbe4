package install

import "testing"

// TestPackage installs the package on a bare Debian without a network, and runs the demo there.
func TestPackage(t *testing.T) {
	needDebian(t, "v0.0.1")
	r := build(t, "v0.0.1")
	m := boot(t, "none", "bare").up()
	m.put(r.deb, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 0))
	m.expect("command -v roundtable", "^/usr/bin/roundtable$")
	m.expect("roundtable version --client", r.version)
	m.expect("systemctl is-enabled roundtable || true; systemctl is-active roundtable || true", "^disabled\ninactive$")
	m.expect("man roundtable | cat", "(?s)NAME.*roundtable.*status")
	m.expect("man roundtable-handoff | cat", "--when")
	m.expect("source /usr/share/bash-completion/completions/roundtable; complete -p roundtable", "__start_roundtable")
	m.run("test -s /usr/share/zsh/vendor-completions/_roundtable; test -s /usr/share/fish/vendor_completions.d/roundtable.fish")
	m.run("ls $(systemctl show -P Documentation roundtable | grep -o 'file:[^ ]*' | sed s,^file://,,)")
	m.run("test -s /usr/share/doc/roundtable/troubleshooting.md")
	m.expect("roundtable sandbox --demo", "No slot was signed twice")

	m.run("apt-get purge -y roundtable")
	m.expect("ls -d /usr/bin/roundtable /etc/roundtable /var/lib/roundtable /usr/share/doc/roundtable 2>/dev/null || true", "^$")

	// Another distribution takes the archive.
	m.put(r.archive, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 1))
	m.expect("roundtable version --client", r.version)
	m.expect("systemctl is-enabled roundtable || true; stat -c '%a %U' /var/lib/roundtable", "^disabled\n700 roundtable$")
}
