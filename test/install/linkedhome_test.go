package install

import (
	"path"
	"testing"

	"roundtable/internal/instance"
)

// A disk at /srv/late that nothing mounts by itself, and that takes a while.
const (
	lateMount = "[Unit]\nRequires=spin-up.service\nAfter=spin-up.service\n" +
		"[Mount]\nWhat=/var/lib/platter\nWhere=/srv/late\nOptions=bind\n"
	spinUp = "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=/bin/sleep 3\n"
)

// TestLinkedHomes runs witnesses whose homes are links, under both units. The machine has no network.
func TestLinkedHomes(t *testing.T) {
	oldestDebian.need(t, "v0.0.1")
	m := oldestDebian.boot(t, "none", "bare", mayAttach...).up()
	m.put(build(t, "v0.0.1").deb, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 0))
	m.write("/etc/systemd/system/srv-late.mount", "644", lateMount)
	m.write("/etc/systemd/system/spin-up.service", "644", spinUp)
	m.run("mkdir /var/lib/platter; systemctl daemon-reload; systemctl start srv-late.mount")
	m.run("roundtable instance add testnet")
	names := []instance.Name{instance.Default, "testnet"}

	for _, name := range names {
		m.run(foundWitness(name) + "; systemctl enable --now " + name.Service())
		m.run("systemctl stop " + name.Service() + "; mv " + name.Home() + " /home/; " +
			"ln -s /home/" + path.Base(name.Home()) + " " + name.Home())
		allow := "roundtable home allow " + name.Home() + instance.Flag(name.Home())
		m.expect("! roundtable doctor"+instance.Flag(name.Home()), "(?s)is a link.*"+allow)
		m.run(allow + "; systemctl start " + name.Service())
		m.expectServed(name)
	}
	m.run("root=/proc/$(systemctl show -P MainPID roundtable@testnet)/root; test -e $root/etc/passwd\n" +
		"test -e /home/roundtable/config.toml; test ! -e $root/home/roundtable/config.toml")

	t.Log("a link that is undone")
	for _, name := range names {
		m.run("systemctl stop " + name.Service() + "; rm " + name.Home() + "; " +
			"mv /home/" + path.Base(name.Home()) + " " + name.Home() + "; systemctl start " + name.Service())
		m.expectServed(name)
		m.run("roundtable home allow " + name.Home() + instance.Flag(name.Home()))
		m.expect("systemctl show -P StateDirectory "+name.Service(), "^roundtable")
	}

	t.Log("the manual's move to a late disk, upgrades with and without that disk, and a reboot")
	for _, name := range names {
		m.run(read(t, "operate.md", "## Move the home").take("", 0,
			"allow "+instance.DefaultHome, "allow "+name.Home()+instance.Flag(name.Home()),
			instance.DefaultHome, name.Home(), "/data/roundtable", "/srv/late/"+name.String(),
			" roundtable\n", " "+name.Service()+"\n"))
	}
	m.run("dpkg --install roundtable_*.deb")
	m.run("systemctl stop srv-late.mount; dpkg --install roundtable_*.deb")
	for _, name := range names {
		m.expect("! roundtable status"+instance.Flag(name.Home()), name.Home()+" is a link that leads nowhere")
	}
	m.reboot()
	for _, name := range names {
		m.expectServed(name)
		m.expect("systemctl show -P NRestarts "+name.Service()+"; stat -c %U "+name.Home(), "^0\nroot$")
	}

	t.Log("a link to a new folder of root")
	const third = instance.Name("third")
	m.run("roundtable instance add third; rmdir " + third.Home() + "; ln -s /srv/third " + third.Home())
	allow := "roundtable home allow " + third.Home() + " --instance third"
	m.expect("! "+allow, "leads nowhere")
	m.expect("mkdir /srv/third; touch /srv/third/other; ! "+allow, `chown -R \d+:\d+ /srv/third`)
	m.run("rm /srv/third/other; " + allow + "; " + foundWitness(third) + "; systemctl start " + third.Service())
	m.expectServed(third)
	m.expect("stat -c '%a %U' /srv/third", "^700 "+third.User()+"$")
}

func foundWitness(name instance.Name) string {
	return "roundtable init --home " + name.Home() + " --id w1 --cluster " + name.String() +
		" --producers mybp --witness --advertise 127.0.0.1"
}

// expectServed wants an instance's manager to answer, and doctor to be content with its unit.
func (m *machine) expectServed(name instance.Name) {
	m.t.Helper()
	flag := instance.Flag(name.Home())
	m.until(name.Unit()+" answers", "roundtable raft"+flag, "voter")
	m.expect("roundtable doctor"+flag+" | grep -A 2 '^[A-Za-z]* *service ' || true", "^ok ")
}
