package install

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// standby is a host that does not hold the lease, holder the one that does.
func (c *cluster) sort() (holder *machine, standbys []*machine) {
	c.t.Helper()
	id := c.hosts[0].run(`roundtable lease --output json | sed -n 's/^ *"holder": "m\(.\)",$/\1/p' | head -1`)
	i := strings.Index("123", id)
	if i < 0 || id == "" {
		c.t.Fatalf("m%q holds", id)
	}
	return c.hosts[i], slices.Delete(slices.Clone(c.hosts), i, i+1)
}

// service checks what systemd knows about a member, on one that is not needed.
func (c *cluster) service() {
	_, standbys := c.sort()
	m := standbys[0]
	for command, want := range map[string]string{
		"systemctl show -P StatusText roundtable":                                     "standby; m. holds epoch",
		"systemctl is-active roundtable":                                              "^active$",
		"systemctl show -P Result roundtable":                                         "^success$",
		"systemd-analyze security --no-pager --threshold=20 roundtable":               "Overall exposure level",
		"journalctl -u roundtable -o json --no-pager | grep -c 'PRIORITY.:.6'":        "[1-9]",
		"ps -o user= -p $(systemctl show -P MainPID roundtable)":                      "^roundtabl",
		"stat -c '%a %U' /var/lib/roundtable /var/lib/roundtable/keys":                "^700 roundtable\n600 roundtable$",
		"journalctl -u roundtable -p warning --no-pager | grep -c level=INFO || true": "^0$",
	} {
		m.expect(command, want)
	}

	// A manager that hangs is ended and started again; without these limits it takes minutes.
	m.write("/etc/systemd/system/roundtable.service.d/test.conf", "644", "[Service]\nWatchdogSec=8\nTimeoutStopSec=3\n")
	m.run("systemctl daemon-reload; systemctl restart roundtable; until roundtable healthcheck --role synced; do sleep 1; done")
	ping := m.run("systemctl show -P WatchdogTimestampMonotonic roundtable")
	m.until("it answers the watchdog", "systemctl show -P WatchdogTimestampMonotonic roundtable | grep -vx "+ping, "")
	const keeper, node = "$(systemctl show -P MainPID roundtable)", "pgrep -f -- '--pause-on-startu[p]'"
	const manager = "pgrep -f 'roundtable manag[e]'"
	pid := m.run(node)
	for _, end := range []string{"kill -STOP $(" + manager + ")", "kill -9 $(" + manager + ")", "systemctl reload roundtable"} {
		before := m.run(manager)
		m.run(end)
		m.until("a new manager after "+end, manager+" | grep -vx "+before+" && roundtable healthcheck --role synced", "")
		m.expect("systemctl show -P NRestarts roundtable; "+node, "^0\n"+pid+"$")
	}
	for i, signal := range []string{"-9", "-STOP"} {
		since := m.run("date +%s")
		m.run("kill " + signal + " " + keeper)
		m.until("the keeper is replaced", "systemctl show -P NRestarts roundtable; systemctl is-active roundtable",
			fmt.Sprintf("^%d\nactive", i+1))
		m.until("it is back", "roundtable healthcheck --role synced", "")
		m.expect("journalctl -u roundtable --since @"+since+" | grep dirty || echo clean", "^clean$")
	}
	m.run("rm /etc/systemd/system/roundtable.service.d/test.conf; systemctl daemon-reload; systemctl restart roundtable")
	m.until("it is back", "roundtable healthcheck --role synced", "")
}

// upgrade brings all hosts to another version by the commands of the manual, the holder last.
func (c *cluster) upgrade(to release) {
	install, restart, _ := strings.Cut(read(c.t, "operate.md", "## Upgrade Roundtable").take("", 0,
		"roundtable_NEW.deb", filepath.Base(to.deb)), "\n")
	holder, standbys := c.sort()
	for i, m := range append(standbys, holder) {
		m.run("rm roundtable_*.deb") // later steps install the only one
		m.put(to.deb, "/root/")
		before := m.run("systemctl show -P MainPID roundtable")
		m.expect(install, "systemctl reload roundtable")
		m.expect("systemctl show -P MainPID roundtable", "^"+before+"$") // nothing was restarted
		if i == 0 {                                                      // the old program starts workers although its file is gone
			m.run("roundtable backup verify " + c.backup + " --queue 1m --member $(sed -n 's/^id = //p' /var/lib/roundtable/config.toml | tr -d '\"') --wait")
		}
		if m == holder {
			m.until("our window runs", "roundtable round", "ours: [1-8] of 12")
		}
		m.expect(restart, to.version+`(?s).*`+to.version)
		m.expect("systemctl show -P MainPID roundtable", "^"+before+"$")
	}
	c.healthy(holder)
	holder.until("the next window runs", "roundtable round", `ours: ([6-9]|1\d) of 12`)
}

// remove takes the package away from a standby and installs it again.
func (c *cluster) remove() {
	_, standbys := c.sort()
	m := standbys[0]
	keep := m.run("cd /var/lib/roundtable; sha256sum keys config.toml tls/key.pem")
	m.run("apt-get remove -y roundtable")
	m.expect("systemctl is-active roundtable || true", "^(inactive|failed|unknown)$")
	m.expect("pgrep -a nodeos || pgrep -a simnodeos || echo none", "^none$")
	m.expect("cd /var/lib/roundtable; sha256sum keys config.toml tls/key.pem", "^"+keep+"$")
	m.run("apt-get install -y ./roundtable_*.deb && systemctl start roundtable")
	m.until("it is back", "roundtable healthcheck --role synced", "")
	m.expect("systemctl is-enabled roundtable", "^enabled$")

	// Keys are never deleted with a package.
	m.expect("apt-get purge -y roundtable", "/var/lib/roundtable is not empty and stays")
	m.expect("cd /var/lib/roundtable; sha256sum keys config.toml tls/key.pem", "^"+keep+"$")
	m.run("apt-get install -y ./roundtable_*.deb && systemctl enable --now roundtable")
	m.until("it is back", "roundtable healthcheck --role synced", "")
}
