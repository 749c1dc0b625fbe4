package install

import (
	"fmt"
	"testing"
	"time"
)

// TestAttach brings a nodeos that systemd runs into a cluster, with its data in a user's home, and gives it back.
func TestAttach(t *testing.T) {
	needDebian(t, "v0.0.1")
	r := build(t, "v0.0.1")
	docker := fmt.Sprintf("rt-attach-%d", time.Now().UnixNano())
	must(t, "docker", "network", "create", docker)
	t.Cleanup(func() { must(t, "docker", "network", "rm", docker) })
	n := begin(t, docker, r.program)
	m := n.old
	m.until("it produces", "journalctl -u nodeos -o cat --no-pager | grep -m1 'Produced block'", "") // a first start that is stopped leaves a state that no start can load
	m.run(`useradd --create-home eos
systemctl stop nodeos
mv /var/lib/nodeos /home/eos/data
chown -R eos:eos /home/eos /etc/nodeos
sed -i 's|/var/lib/nodeos|/home/eos/data|; s|^.Service.|&\nUser=eos\nRestart=always|' /etc/systemd/system/nodeos.service
systemctl daemon-reload
systemctl start nodeos`)
	m.put(r.deb, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 0))
	before := m.run("sha256sum /etc/nodeos/config.ini /etc/systemd/system/nodeos.service; stat -c '%U %a %Y' /etc/nodeos/config.ini; systemctl is-enabled nodeos")

	m.until("nodeos answers", "roundtable attach --cluster prod --dry-run", "(?s)user eos, produces for mybp.*in the sandbox of roundtable.service.*stopped: nodeos.service, when our window ends")
	n.step("attach") // the restart above may have cost slots
	t.Log(m.run("roundtable attach --cluster prod --advertise old.example.org --yes"))
	n.step("the cluster produces")
	m.until("the cluster produces", "roundtable status --check || roundtable status", // missed slots are judged below
		`^ROUNDTABLE WARNING - (there is only one member.*add two more\n|.*\(and 1 more\)\n(?s:.*)slots were missed)`)
	m.expect("ps -o user= -p $(systemctl show -P MainPID roundtable); systemctl is-enabled roundtable", "^eos\nenabled$")
	m.expect("systemctl start nodeos 2>&1 || true; systemctl is-active nodeos || true", "(?s)Assertion failed.*inactive")
	m.expect("runuser -u eos -- nodeos --config-dir /etc/nodeos --data-dir /home/eos/data 2>&1 || true", "Unknown option 'managed-by-roundtable'")
	m.until("a window is signed", "roundtable round --output json | tr -d ' \n'", `"due":12,"signed":12,"missed":0`)

	// Neither an upgrade nor an attempt to remove the package disturbs the running manager. The count of missed slots covers both.
	n.step("upgrade and purge of the package")
	manager := m.run("systemctl show -P MainPID roundtable")
	m.run("dpkg --install /root/roundtable_*.deb")
	m.expect("dpkg --purge roundtable 2>&1 || echo refused", "(?s)roundtable detach.*refused$")
	m.expect("stat -c %U /var/lib/roundtable; systemctl show -P MainPID roundtable", "^eos\n"+manager+"$")
	m.until("our next window runs", "roundtable round", "ours: [1-8] of 12")

	n.step("detach")
	signed := len(n.signed(t)) // detach returns in the middle of the old node's first window
	m.expect("roundtable detach --yes 2>&1", "the old node produces: it signed the block")
	n.step("the old node produces")
	m.expect("sha256sum /etc/nodeos/config.ini /etc/systemd/system/nodeos.service; stat -c '%U %a %Y' /etc/nodeos/config.ini; systemctl is-enabled nodeos", "^"+before+"$")
	m.expect("systemctl is-active nodeos; systemctl is-active roundtable || true; systemctl is-enabled roundtable || true", "^active\ninactive\ndisabled$")
	m.expect("ls /etc/systemd/system /etc/tmpfiles.d | grep -c roundtable || true; stat -c '%U %a' /var/lib/roundtable", "^0\nroundtable 700$")
	m.until("the old node produces", "journalctl -u nodeos -o cat --no-pager --since -15s | grep -c 'Produced block'", "^1[2-9]|[2-9][0-9]$")
	if n.judge(t) == signed {
		t.Error("the chain has no block of ours since detach began")
	}
}
