package install

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/test/box"
)

const plantedSecret = "planted-secret-of-a-file"

// sharedSettings gives the members something to compare.
const sharedSettings = `
roundtable_config: {notify: {on_event: pager}}
roundtable_files: {pager: "#!/bin/sh\ncat > /dev/null\n", s3.env: ` + plantedSecret + `}
`

// TestAnsible follows docs/ansible.md with the example inventory, on hosts without nodeos.
func TestAnsible(t *testing.T) {
	t.Attr("ci", "ansible")
	programs := needAnsible(t, oldestAnsible)
	needDebian(t, "v0.0.1", "v0.0.2")
	first, second := build(t, "v0.0.1"), build(t, "v0.0.2")
	d := newDeployment(t, programs, first)
	d.install()
	d.chain.step("the upgrade")
	d.upgrade(second)
	d.chain.step("a run after the upgrade")
	d.ansible.changesNothing(d.play, 3)
	d.hosts[0].until("the next window runs", "roundtable round", `ours: ([6-9]|1\d) of 12`)
	if signed := d.chain.judge(t); signed < 24 {
		t.Errorf("the chain has only %d blocks of our producer", signed)
	}
	d.awaitEqualSettings()
	d.wipe()
}

// deployment is a cluster that Ansible manages.
type deployment struct {
	cluster
	docker  string // the network
	ansible *controller
	guide   *chapter
	play    string // the command that runs the playbook
}

// bareHosts starts the three hosts of the example inventories in a new network of Docker.
func bareHosts(t *testing.T) (docker string, hosts []*machine) {
	t.Helper()
	docker = newNetwork(t)
	for i := range 3 {
		// As on a host, root can enter the mount namespace of a service.
		hosts = append(hosts, boot(t, docker, fmt.Sprintf("bp%d.example.org", i+1), "--cap-add", "SYS_PTRACE"))
	}
	return docker, hosts
}

// newDeployment starts three bare hosts and a chain on which our account has no producing node, and prepares the
// controller.
func newDeployment(t *testing.T, programs string, r release) *deployment {
	t.Helper()
	docker, hosts := bareHosts(t)
	d := &deployment{cluster: cluster{t: t, hosts: hosts}, docker: docker, guide: read(t, "ansible.md", "## Install")}
	d.chain = begin(t, docker, r.program)
	for _, m := range d.hosts {
		m.up()
	}
	a := newController(t, programs, d.chain.key, plantedSecret)
	a.connect(d.hosts)
	d.ansible, d.play = a, d.guide.take("", 2, " --ask-vault-pass", "")

	a.packNodeos(d.chain)
	a.write("typed", d.guide.take("", 1, "5K...", d.chain.key)+sharedSettings)
	a.run("export EDITOR='cp typed'\n" + d.guide.take("", 0, "../../bin/release/roundtable_*_amd64.deb", r.deb))
	must(t, "cp", d.chain.snapshot(t), a.path("snapshot.bin"))
	d.chain.old.run("systemctl disable --now nodeos")
	return d
}

// install creates the cluster in three runs. The first two have a wrong key: with an API of the chain, that shows
// before the founder starts, and without one, once the nodes run.
func (d *deployment) install() {
	a, bp1, bp2 := d.ansible, d.hosts[0], d.hosts[1]
	const verbose = " -vvv --diff"
	bp2.run(`systemd-run --unit arguments sh -c 'while sleep 0.1; do cat /proc/[0-9]*/cmdline; done > /tmp/arguments'`)
	a.write("wrong.yml", "vault_producer_key: "+newKey(d.t).Export())
	d.chain.old.run("sed -i '/^producer-name/d; s/127.0.0.1:8888/0.0.0.0:8888/; $a http-validate-host = false' " +
		"/etc/nodeos/config.ini; systemctl start nodeos")
	a.refuses(d.play+verbose+" -e @wrong.yml -e roundtable_chain_api=http://old.example.org:8888", "signing key mybp:")
	d.chain.old.run("systemctl stop nodeos")
	ca := bp1.run("test ! -e /var/lib/roundtable/raft; cat /var/lib/roundtable/tls/ca.pem")
	a.refuses(d.play+verbose+" -e @wrong.yml", "is not fit", "signing key mybp:")
	if out := a.run(d.play + verbose); !strings.Contains(out, "roundtable takeover") {
		d.t.Errorf("the playbook does not say how production begins:\n%s", tail(out))
	}
	bp1.expect("roundtable lease", "the cluster has not begun to produce")
	bp1.run("roundtable takeover --yes")

	bp1.expect("roundtable raft", `(?s)(voter.*){3}`)
	bp1.expect("roundtable status --output json", `"holder": "m[123]"`)
	arguments := bp2.run(`systemctl stop arguments; tr '\0' ' ' < /tmp/arguments`)
	if !strings.Contains(arguments, "roundtable doctor") {
		d.t.Error("the arguments of Ansible's processes were not recorded")
	}
	a.noSecrets("a process's arguments", arguments)
	for i, m := range d.hosts {
		a.noSecrets("the journal", m.run("journalctl --no-pager"))
		m.expect("cat /var/lib/roundtable/tls/ca.pem", "^"+regexp.QuoteMeta(ca)+"$")
		m.expect("cd /var/lib/roundtable; stat -c '%a %U' keys s3.env; ls -d tls/ca.key *-tokens 2>/dev/null || true",
			"^600 roundtable\n600 roundtable"+[]string{"\ntls/ca.key", "\ntls/ca.key", ""}[i]+"$")
	}
	if modes := a.run("cd secrets/mybp; stat -c %a . ca.key operate.token"); modes != "700\n600\n600\n" {
		d.t.Errorf("the saved secrets have the modes %q", modes)
	}
	away := d.chain.old
	away.write("ca.pem", "644", must(d.t, "cat", a.path("secrets/mybp/ca.pem")))
	away.enter(read(d.t, "install.md", "## Three hosts").take("From your own machine", 0),
		must(d.t, "cat", a.path("secrets/mybp/operate.token")))
	bp1.until("it produces", "roundtable round", `ours: [1-9]\d? of 12`)
}

var restartedHost = regexp.MustCompile(`restart the manager.*\nchanged: \[(\S+)\]`)

// upgrade tries the upgrade with --check, then on an unhealthy cluster, and then does it.
func (d *deployment) upgrade(to release) {
	a, bp1 := d.ansible, d.hosts[0]
	d.guide.complete()
	d.guide = read(d.t, "ansible.md", "## Upgrade and change")
	replace, play, _ := strings.Cut(d.guide.take("", 0,
		"../../bin/release/roundtable_*_amd64.deb", to.deb, " --ask-vault-pass", ""), "\n")
	a.run(replace)
	if out := a.run(play + " --check"); len(restartedHost.FindAllString(out, -1)) != 3 {
		d.t.Errorf("--check does not announce three restarts:\n%s", tail(out))
	}
	bp1.run("roundtable maintenance on")
	a.refuses(play+" -e roundtable_health_timeout=0", "the cluster is in maintenance")
	bp1.run("roundtable maintenance off")
	d.everywhere("roundtable version --client | grep v0.0.1")

	began := time.Now()
	holder, _ := d.sort()
	order := restartedHost.FindAllStringSubmatch(a.run(play), -1)
	if len(order) != 3 {
		d.t.Fatalf("it restarted %q", order)
	}
	if last := order[2][1]; !strings.HasSuffix(holder.name, last) {
		var history []wire.Event
		box.Must(d.t, json.Unmarshal([]byte(bp1.run("roundtable history --kind lease --lines 500 --output json")), &history))
		box.ErrorUnlessStalledAt(d.t, box.FailoversIn(d.t, history, began), "it restarted %s last, and the holder was %s", last, holder.name)
	}
	for _, m := range d.hosts {
		m.expect("roundtable version", to.version+`(?s).*`+to.version)
	}
	d.guide.complete()
}

// wipe empties the founder's home, and then all homes. Neither may lead to a second cluster.
func (d *deployment) wipe() {
	const empty = "systemctl stop roundtable; rm -rf /var/lib/roundtable/*"
	a, bp1, bp2 := d.ansible, d.hosts[0], d.hosts[1]
	bp1.run(empty)
	a.write("secrets/mybp/finalizer-keys/PUB_BLS_used", "")
	a.write("host_vars/bp1.example.org.yml", "roundtable_finalizer_key: PUB_BLS_used=KEY:PVT_BLS_used")
	a.refuses(d.play+" -e roundtable_replace=m1", "the record of its votes is lost")
	a.run("rm host_vars/bp1.example.org.yml")
	a.run("mv secrets moved") // as on another operator's machine
	a.refuses(d.play, "-e roundtable_replace=m1")
	if os.Getenv("ROUNDTABLE_FULL") != "" { // two more minutes
		a.run(d.play + " -e roundtable_replace=m1")
		bp1.expect("cat /var/lib/roundtable/tls/ca.pem", "^"+regexp.QuoteMeta(bp2.run("cat /var/lib/roundtable/tls/ca.pem"))+"$")
		bp1.expect("roundtable raft", `(?s)(voter.*){3}`)
	}

	a.run("mv moved secrets")
	d.everywhere("systemctl kill --signal KILL roundtable; " + empty)
	a.refuses(d.play, "cluster mybp was created before")
	d.everywhere("test ! -e /var/lib/roundtable/tls")
}

// TestAnsibleVariables needs no host: wrong variables stop the role before it connects.
func TestAnsibleVariables(t *testing.T) {
	t.Attr("ci", "ansible")
	for version := range ansibleReleases {
		t.Run(version, func(t *testing.T) { wrongVariables(t, needAnsible(t, version)) })
	}
}

func wrongVariables(t *testing.T, programs string) {
	t.Helper()
	const key = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
	a := newController(t, programs, key, plantedSecret)
	a.write("ssh-config", "ProxyCommand false\n")
	inventory := "roundtable:\n  vars: {roundtable_cluster: c, roundtable_producers: [bp], roundtable_package: site.yml, " +
		"roundtable_keys: [" + key + "]}\n  hosts:\n"
	var want []string
	for i, tc := range []struct{ variable, want string }{
		{"roundtable_clustre: c", "roundtable_clustre is not a variable"},
		{"roundtable_id: m 1", "roundtable_id must be set to a name"},
		{"roundtable_address: 'bp1:9060'", "without a port"},
		{"roundtable_producers: bp", "roundtable_producers must be a list"},
		{"roundtable_package: missing.deb", "`make release` builds it"},
		{"roundtable_keys: [" + plantedSecret + "]", "roundtable_keys must list the producer's private keys"},
		{"roundtable_witness: perhaps", "roundtable_witness must be true or false"},
		{"roundtable_instance: Test.net", "roundtable_instance must be up to 20"},
		{"roundtable_port_offset: -1", "roundtable_port_offset must be a number"},
		{"{roundtable_witness: true, roundtable_reader: true}", "only one of roundtable_witness and roundtable_reader"},
		{"roundtable_chain_api: api.example.org", "roundtable_chain_api must be an http"},
		{"roundtable_needed_files: [x]", "must list names that roundtable_files has"},
		{"roundtable_nodeos_ini: signature-provider = EOS1=KEY:" + key, "must not contain a private key"},
		{"roundtable_files: {../x: " + plantedSecret + "}", "NAME or jobs.d/NAME"},
		{"roundtable_config: {manager: {join: []}}", "must not set manager.join"},
	} {
		inventory += fmt.Sprintf("    host%d:\n      %s\n", i, tc.variable)
		want = append(want, tc.want)
	}
	a.write("inventory.yml", inventory)
	const play = "ansible-playbook -vvv -i inventory.yml site.yml"
	a.refuses(play, want...)
	for _, broken := range []string{"{{ missing }}", "{{ no template"} {
		a.write("host_vars/host0.yml", "roundtable_files: {a: "+plantedSecret+", b: '"+broken+"'}\n")
		a.refuses(play+" --limit host0", "variable cannot be evaluated. Check")
	}
}
