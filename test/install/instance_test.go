package install

import (
	"fmt"
	"testing"
	"time"

	"roundtable/drill"
)

// TestInstancesBesideAnAttachedProducer attaches and detaches a second chain's node, and sets a third cluster up by
// hand. The first cluster must neither restart nor miss a slot.
func TestInstancesBesideAnAttachedProducer(t *testing.T) {
	needDebian(t, "v0.0.1")
	r := build(t, "v0.0.1")
	docker := fmt.Sprintf("rt-instances-%d", time.Now().UnixNano())
	must(t, "docker", "network", "create", docker)
	t.Cleanup(func() { must(t, "docker", "network", "rm", docker) })
	n := begin(t, docker, r.program)
	m := n.old
	m.put(r.deb, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 0))
	startTestnet(t, m)
	m.until("nodeos answers", "roundtable attach --unit nodeos --cluster prod --dry-run", "produces for mybp")
	m.run("roundtable attach --unit nodeos --cluster prod --advertise old.example.org --yes")
	mainnet := m.run("systemctl show -P MainPID roundtable")

	n.step("attach the testnet")
	const attach = "roundtable attach --unit nodeos-testnet --cluster test --advertise old.example.org --yes "
	m.expect(attach+"--home /srv/testnet 2>&1 || true", "(?s)belongs to the manager in /var/lib/roundtable.*--instance")
	m.expect(attach+"--instance testnet 2>&1",
		`(?s)cluster: test \(roundtable@testnet\).*sandbox of roundtable@testnet.service.*API 0.0.0.0:9081.*it signed`)
	m.expect("roundtable clusters", `--instance default +prod +\w+ +m1.*\n--instance testnet +test +\w+ +m1`)
	m.expect("roundtable doctor --instance testnet || true", `(?s)ok +service.*WARNING +instances +default: it runs as root`)
	for unit, hidden := range map[string]string{
		"roundtable": "/var/lib/roundtable-instances/testnet/keys", "roundtable@testnet": "/var/lib/roundtable/keys",
	} {
		m.run(fmt.Sprintf("root=/proc/$(systemctl show -P MainPID %s)/root\ntest -e $root/etc/passwd\n"+
			"test -e %s\ntest ! -e $root%[2]s", unit, hidden))
	}

	n.step("upgrade of the package")
	m.expect("dpkg --install /root/roundtable_*.deb", `systemctl reload roundtable\n.*systemctl reload roundtable@testnet\n`)
	m.run("systemctl reload roundtable@testnet")
	m.expect("roundtable instance add testnet >/dev/null; stat -c %U /var/lib/roundtable-instances/testnet", "^testnet$")

	n.step("a third instance")
	const create = "roundtable init --instance third --id w1 --cluster third --producers mybp --witness --advertise old.example.org"
	m.run("roundtable instance add third")
	m.expect(create+" --raft 0.0.0.0:9070 2>&1 || true", "also the manager.raft of roundtable.service")
	m.expect(create, `(?s)API 0.0.0.0:9082.*systemctl enable --now roundtable@third`)
	m.write("/etc/roundtable/instances/third.env", "600", "ROUNDTABLE_MANAGER_API=0.0.0.0:9099\n")
	m.run("systemctl enable --now roundtable@third")
	m.until("it has its own environment", "roundtable members show w1 --instance third", ":9099")

	n.step("an instance from the answers on a terminal")
	m.write("nodeos.ini", "600", nodeosINI)
	m.put(n.snapshot(t), "/root/snapshot.bin")
	m.run("roundtable instance add asked")
	m.enter("script -qec 'stty cols 100; roundtable init --start --instance asked' /dev/null",
		"asked\nmybp\n\nnodeos.ini\nsnapshot.bin\n"+n.key+"\n")
	// The hint changes to lease as soon as this node has seen the attached producer sign.
	m.expect("roundtable status --instance asked", "roundtable (takeover|lease) --instance asked")

	n.step("detach the testnet")
	m.expect("roundtable detach --instance testnet --yes 2>&1", "(?s)^cluster: test .*the old node produces")
	m.expect("systemctl is-active roundtable@testnet || true; ls /etc/tmpfiles.d | grep roundtable",
		"^inactive\nroundtable-attached.conf$")
	m.expect("systemctl is-enabled roundtable; systemctl show -P MainPID roundtable", "^enabled\n"+mainnet+"$")
	m.until("a window is signed", "roundtable round --output json | tr -d ' \n'", `"due":12,"signed":12,"missed":0`)
	n.judge(t)

	m.run("roundtable detach --yes; dpkg --purge roundtable")
	m.expect("pgrep -c -u roundtable-third || true; ls /var/lib/roundtable-instances/third", "(?s)^0\n.*config.toml")
}

// startTestnet starts the only producer of another chain as the unit nodeos-testnet, with a user of its own.
func startTestnet(t *testing.T, m *machine) {
	key := newKey(t)
	genesis, err := drill.Genesis(key.Public().String(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	m.write("/srv/chain/genesis.json", "644", string(genesis))
	m.write("/srv/chain/config.ini", "600", fmt.Sprintf(`http-server-address = 127.0.0.1:18888
p2p-listen-endpoint = 0.0.0.0:19876
enable-stale-production = true
producer-name = eosio
signature-provider = %s=KEY:%s
plugin = eosio::chain_api_plugin
plugin = eosio::producer_api_plugin
`, key.Public(), key.Export()))
	m.write("/etc/systemd/system/nodeos-testnet.service", "644", "[Service]\nUser=testnet\nExecStart="+standIn+
		" --config-dir /srv/chain --data-dir /srv/chain/data --genesis-json /srv/chain/genesis.json\n")
	m.run("useradd --system testnet; chown -R testnet: /srv/chain; systemctl start nodeos-testnet")
	m.until("the testnet produces", "journalctl -u nodeos-testnet -o cat --no-pager | grep -m1 'Produced block'", "")
}
