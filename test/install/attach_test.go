package install

import (
	"fmt"
	"strings"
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
	m.awaitWindow()
	m.followGuidesAs("eos")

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

// followGuidesAs runs, as root, the commands of the guides that touch the files of a home with another owner.
func (m *machine) followGuidesAs(owner string) {
	backups, keys := read(m.t, "backups.md", "## Set up"), read(m.t, "security.md", "## Change keys")
	m.run("roundtable backup keygen backup.key\nroundtable home put backup.key")
	m.run("roundtable home allow /mnt/backups\n" + addRepository)
	// The guide restarts the service first, which would cost this only member its slots.
	m.expect(strings.TrimSpace(backups.take("", 1))+" 2>&1 || echo refused",
		"(?s)writes, reads, lists and deletes.*read-only for the running manager.*refused$")
	m.run("rm /etc/systemd/system/roundtable.service.d/allow-*")

	notify := read(m.t, "monitoring.md", introduction)
	m.write("/root/chat.py", "644", `from http.server import *
class Chat(BaseHTTPRequestHandler):
    def do_POST(self): self.rfile.read(int(self.headers["Content-Length"])); self.send_response(200); self.end_headers()
HTTPServer(("127.0.0.1", 8000), Chat).serve_forever()`)
	m.run("systemd-run python3 /root/chat.py")
	m.until("the chat listens", "curl -fsS -d hello 127.0.0.1:8000", "")
	m.enter("cat >> /var/lib/roundtable/config.toml", notify.take("", 0)+"\n")
	m.enter(notify.take("", 1), "http://127.0.0.1:8000/\n")

	m.run(read(m.t, "operate.md", "## Change config.toml").take("", 0))
	m.run("cp /var/lib/roundtable/tls/ca.key .\n" + keys.take("Certificates", 0))
	for _, block := range []int{0, 1, 3, 4} { // block 2 is for other members
		m.run(keys.take("CA", block))
	}
	m.run("roundtable support; roundtable logs m1")
	m.expect("find /var/lib/roundtable /mnt/backups ! -name attached.json ! -user "+owner, "^$")
}
