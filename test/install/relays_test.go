package install

import "testing"

// TestRelays follows docs/relays.md on two hosts, and attaches a third relay that runs as another user. That one then
// recovers from the loss of the other two.
func TestRelays(t *testing.T) {
	needDebian(t, "v0.0.1")
	r := build(t, "v0.0.1")
	docker, hosts := bareHosts(t)
	n := begin(t, docker, r.program)
	snapshot := n.snapshot(t)
	for _, m := range hosts {
		n.install(m.up())
		m.put(r.deb, "/root/")
		m.bring("", snapshot)
	}
	guide, third := read(t, "relays.md", introduction), hosts[2]
	invitation := hosts[0].run(guide.take("", 0, "relay1", "bp1"))
	hosts[1].enter(guide.take("", 1, "relay2", "bp2"), lastLine(invitation)+"\n")
	third.run(guide.take("", 2, "relay1", "bp1"))
	guide.complete()
	third.run("curl -fsS bp2.example.org:9999/v1/chain/get_info")

	third.write("/etc/nodeos/genesis.json", "644", n.peer.run("cat /etc/nodeos/genesis.json"))
	third.write("/etc/nodeos/config.ini", "644", nodeosINI+"http-server-address = 127.0.0.1:8888\n"+
		"p2p-listen-endpoint = 0.0.0.0:9876\nplugin = eosio::chain_api_plugin\n")
	third.write("/etc/systemd/system/nodeos.service", "644", "[Service]\nUser=eos\nStateDirectory=nodeos\n"+nodeosUnit)
	third.run("useradd eos; chown -R eos: /etc/nodeos; systemctl enable --now nodeos")
	third.until("nodeos follows the chain", "journalctl -u nodeos -o cat -n 3", "Received block")
	attach := read(t, "install.md", "## Move an existing producer").take("3.", 1)
	third.enter(attach+" --yes", lastLine(hosts[0].run("roundtable members add m3"))+"\n")
	third.until("all serve", "roundtable status", `(?s)^ok.*serving +m1, m2, m3`)
	third.until("three voters", "roundtable raft", `(?s)( voter.*){3}`)

	power(false, hosts[0], hosts[1])
	page := read(t, "troubleshooting.md", "## Lost quorum")
	third.run(page.take("The majority is lost for good", 0, "m2,m3", "m1,m2"))
	third.run(page.take("The majority is lost for good", 1, "m2,m3", "m1,m2 --confirm-off m1,m2 --clock-checked"))
	third.until("it leads and serves", "roundtable healthcheck --role leader && roundtable healthcheck --role ready", "")
	third.run("roundtable detach --yes; systemctl is-active nodeos")
}

// TestAnsibleRelays installs and changes two relays, whose inventory also has the producer's key.
func TestAnsibleRelays(t *testing.T) {
	t.Attr("ci", "ansible")
	programs := needAnsible(t, oldestAnsible)
	needDebian(t, "v0.0.1")
	d := newDeployment(t, programs, build(t, "v0.0.1"))
	d.ansible.run(`sed -i '/bp3/,+1d; s/roundtable_producers.*/roundtable_no_producer: true/' inventory.yml`)
	d.ansible.run(d.play)
	d.ansible.run(d.play + ` -e '{"roundtable_config": {"public_api": {"listen": "0.0.0.0:9999"}}}'`)
	for _, m := range d.hosts[:2] {
		m.expect("roundtable status", `serving +m1, m2`)
		m.run("curl -fsS localhost:9999/v1/health; test ! -e /var/lib/roundtable/keys")
	}
}
