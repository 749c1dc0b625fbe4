package install

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestAnsibleInstances runs a testnet with a witness and a main net with a reader on the same three hosts.
func TestAnsibleInstances(t *testing.T) {
	t.Attr("ci", "ansible")
	t.Attr("clusters", "all") // two clusters, two chains and Ansible take about one and a half CPUs
	programs := needAnsible(t, newestAnsible)
	needDebian(t, "v0.0.1", "v0.0.2")
	s := newSharedHosts(t, programs, build(t, "v0.0.1"))
	s.checkBareHosts()
	s.install()
	s.step("a second run")
	s.ansible.changesNothing(s.play, 6)
	s.checkFiles()
	s.checkIsolation()
	s.step("a start without the backup folder")
	s.loseBackupFolder()
	s.step("the upgrade")
	s.upgrade(build(t, "v0.0.2"))
	s.judge(s.testnet)
	s.removeTestnet()
	s.judge(s.mainnet)
}

// tenant is one of the clusters on the shared hosts.
type tenant struct {
	chain                  *network
	name, unit, user, home string
}

// sharedHosts are three hosts on which Ansible manages two clusters.
type sharedHosts struct {
	cluster
	ansible           *controller
	testnet, mainnet  tenant
	play, playTestnet string // the commands that run the playbook
}

// tenantVariables takes the other cluster's home and a secret. Each optional feature lacks something.
const tenantVariables = `
roundtable_writable_paths: ["/mnt/share/{{ roundtable_cluster }}"]
roundtable_config:
  backup:
    pre_hook: /mnt/share/missing-hook
    repositories:
      default: {url: "file:///mnt/share/{{ roundtable_cluster }}", env_file: s3.env}
  notify: {on_event: tell.sh, webhook_file: missing.url}
  reader: {env_file: reader.env}
roundtable_files:
  s3.env: AWS_SECRET_ACCESS_KEY=%[2]s
  reader.env: AWS_SECRET_ACCESS_KEY=%[2]s
  tell.sh: "#!/bin/sh\n: ./chat.json\n"
  chat.json: '{"token": "%[2]s"}'
  jobs.d/claim.key: %[2]s
  jobs.d/broken.toml: "evry = 1"
  jobs.d/pinned.toml: "member = 'm3'\n[command]\nrun = ['true']\n"
  jobs.d/peek.toml: "retries = 0\n[command]\nrun = ['cat', '%[1]s/keys']\n"
`

func newSharedHosts(t *testing.T, programs string, r release) *sharedHosts {
	t.Helper()
	docker, hosts := bareHosts(t)
	others := newKey(t)
	s := &sharedHosts{
		cluster: cluster{t: t, hosts: hosts},
		testnet: tenant{beginIn(t, docker, r.program, "testnet.example", others),
			"testnet", "roundtable@testnet", "roundtable-testnet", "/var/lib/roundtable-instances/testnet"},
		mainnet: tenant{beginIn(t, docker, r.program, "example", others),
			"mainnet", "roundtable", "roundtable", "/var/lib/roundtable"},
	}
	for _, m := range hosts {
		m.up().run("mkdir /mnt/share")
	}
	a := newController(t, programs, s.testnet.chain.key, s.mainnet.chain.key, plantedSecret)
	a.connect(hosts)
	a.packNodeos(s.mainnet.chain)
	guide := read(t, "ansible.md", "## Several clusters")
	a.run(guide.take("", 0) + "; cp " + r.deb + " roundtable.deb")
	s.ansible, s.playTestnet = a, guide.take("", 1, " --ask-vault-pass", "")
	s.play = strings.TrimSuffix(s.playTestnet, " --limit testnet")
	guide.complete()

	a.write("host_vars/testnet3.yml", "roundtable_witness: true")
	a.write("host_vars/mainnet3.yml", "roundtable_reader: true")
	for own, other := range s.pairs() {
		a.write("key", own.chain.key)
		a.write("group_vars/"+own.name+".yml", fmt.Sprintf(tenantVariables, other.home, plantedSecret))
		a.run(fmt.Sprintf("ansible-vault encrypt_string --stdin-name vault_%s_key < key >> group_vars/%[1]s.yml", own.name))
		must(t, "cp", own.chain.snapshot(t), a.path(own.name+".bin"))
		own.chain.old.run("systemctl disable --now nodeos")
	}
	return s
}

// pairs maps each cluster to the other.
func (s *sharedHosts) pairs() map[tenant]tenant {
	return map[tenant]tenant{s.testnet: s.mainnet, s.mainnet: s.testnet}
}

func (s *sharedHosts) step(name string) {
	s.testnet.chain.step(name)
	s.mainnet.chain.step(name)
}

// judge waits for one more window on a cluster's chain, since only a later block shows that a slot was missed.
func (s *sharedHosts) judge(c tenant) {
	c.chain.peer.until("the chain gets another window of "+c.name,
		fmt.Sprintf("journalctl -u nodeos --since @%d | grep -c 'signed by mybp '", time.Now().Unix()+1), `\d\d`)
	s.t.Logf("%s has signed %d blocks", c.name, c.chain.judge(s.t))
}

// checkBareHosts tries wrong inventories, and --check. None may leave anything on the hosts.
func (s *sharedHosts) checkBareHosts() {
	a := s.ansible
	a.write("host_vars/testnet1.yml", "{roundtable_instance: '', roundtable_package: nodeos.deb}")
	a.write("host_vars/testnet2.yml", "{roundtable_port_offset: 10, roundtable_writable_paths: [/mnt/share/mainnet], "+
		"roundtable_keys: ["+s.mainnet.chain.key+"], roundtable_secrets_dir: '{{ inventory_dir }}/secrets/mainnet', "+
		"roundtable_config: {node: {data_dir: /var/lib/roundtable/node/data/test}}}")
	a.refuses(s.play, "roundtable_instance is the same as on mainnet1", "roundtable_package is different on mainnet1",
		"ports are also used by mainnet2", "9080 (manager.raft)", "node.data_dir overlaps a folder of mainnet2",
		"/mnt/share/mainnet is also written by mainnet2", "roundtable_keys has a key of mainnet",
		"roundtable_secrets_dir is the same")
	a.write("host_vars/testnet1.yml", "roundtable_config: {backup: {repositories: {default: {keep_lats: 5}}}}")
	a.write("host_vars/testnet2.yml", "roundtable_config: {node: {snapshot_keep: 0}}")
	a.refuses(s.playTestnet+" --check", "keep_lats: unknown key", "must be 1 to 1000")
	a.run("rm host_vars/testnet[12].yml")
	a.refuses(s.play+" --limit testnet1", "Not seen: testnet")
	a.run(s.play + " --check --diff")
	s.everywhere(`test -z "$(find /var/cache /var/lib /usr/bin /etc -name 'roundtable*')"`)
}

func (s *sharedHosts) install() {
	out := s.ansible.run(s.play + " -vvv --diff")
	for _, warning := range []string{"backup.pre_hook", "notify.webhook_file", "broken.toml"} {
		if !strings.Contains(strings.Join(ansibleWarning.FindAllString(out, -1), ""), warning) {
			s.t.Errorf("the playbook does not warn of %s", warning)
		}
	}
	for c := range s.pairs() {
		s.hosts[0].run("roundtable takeover --yes --home " + c.home)
		s.hosts[0].expect("roundtable clusters", `(?m)^.*`+c.name+`.*\bm[12]\b`)
		s.hosts[0].expect("roundtable raft --home "+c.home, `(?s)(voter.*){3}`)
		c.chain.peer.until(c.name+" produces", "journalctl -u nodeos --since -10s", "signed by mybp ")
	}
	s.hosts[2].expect("roundtable members", `m3.* reader`)
	s.hosts[2].expect("roundtable members --instance testnet", `m3.* witness`)
	for _, m := range s.hosts {
		s.ansible.noSecrets("the journal", m.run("journalctl --no-pager"))
	}
	s.ansible.refuses(s.playTestnet+" -e roundtable_port_offset=0", "also used by the member in /var/lib/roundtable,")
}

// ansibleWarning matches a warning, which older versions wrap.
var ansibleWarning = regexp.MustCompile(`\[WARNING\].*(\n[^[\n].*)?`)

// checkFiles checks which secrets a member that signs, the reader and the witness have.
func (s *sharedHosts) checkFiles() {
	const list = "; echo $(ls -d keys tls/ca.key *.env chat.json jobs.d/{claim.key,p*} 2>/dev/null)"
	s.hosts[1].expect("cd "+s.testnet.home+list,
		"^chat.json jobs.d/claim.key jobs.d/peek.toml jobs.d/pinned.toml keys s3.env tls/ca.key$")
	s.hosts[2].expect("cd "+s.mainnet.home+list, "^chat.json jobs.d/pinned.toml reader.env s3.env$")
	s.hosts[2].expect("cd "+s.testnet.home+list, "^chat.json jobs.d/pinned.toml$")
	s.hosts[2].expect("cat "+s.testnet.home+"/chat.json", `^\{"token": "`+plantedSecret+`"\}$`)
}

// checkIsolation reads the keys as each service would, and from a job.
func (s *sharedHosts) checkIsolation() {
	const denied = "/keys: (Permission denied|No such file)"
	bp1 := s.hosts[0]
	for own, other := range s.pairs() {
		count := fmt.Sprintf("nsenter --mount --target $(systemctl show -P MainPID %s) "+
			"setpriv --reuid %s --regid %[2]s --init-groups wc -l ", own.unit, own.user)
		bp1.expect(count+own.home+"/keys", "^1 ")
		bp1.expect("! "+count+other.home+"/keys", denied)
		bp1.expect("! roundtable job run peek --home "+own.home, "exit status 1")
		bp1.expect("roundtable job logs peek --home "+own.home, denied)
	}
}

// loseBackupFolder restarts a member as after a power cut that the backup server has not come back from.
func (s *sharedHosts) loseBackupFolder() {
	bp2 := s.hosts[1]
	bp2.run("rm -r /mnt/share/testnet; systemctl restart " + s.testnet.unit)
	bp2.until("it is in sync", "roundtable healthcheck --role synced --instance testnet", "")
}

// upgrade upgrades the testnet alone, which replaces the main net's package too. The next run must still roll the main
// net. That run also changes a setting of the testnet, and finds secrets on its witness.
func (s *sharedHosts) upgrade(to release) {
	const nodes = "pgrep -x simnodeos"
	a, bp1, bp3 := s.ansible, s.hosts[0], s.hosts[2]
	before := bp1.run(nodes)
	a.run("cp " + to.deb + " roundtable.deb; " + s.playTestnet)
	bp1.expect("roundtable version", to.version+`(?s).*v0\.0\.1`)

	bp3.write(s.testnet.home+"/s3.env", "600", "AWS_SECRET_ACCESS_KEY="+plantedSecret)
	bp3.write(s.testnet.home+"/reader.env", "600", "the only copy")
	a.run(`sed -i '/^roundtable_config/a\  manager: {agent_check: "127.0.0.1:9500"}' group_vars/testnet.yml`)
	a.run(s.play + " --diff")
	for _, m := range s.hosts {
		for c := range s.pairs() {
			m.expect("roundtable version --home "+c.home, to.version+`(?s).*`+to.version)
		}
		m.expect("cat < /dev/tcp/127.0.0.1/9500", "up|down")
	}
	bp1.expect(nodes, "^"+before+"$")
	bp3.expect("cd "+s.testnet.home+"; cat *.env", "^the only copy$")
	s.hosts[1].run("test ! -e /mnt/share/testnet")
}

func (s *sharedHosts) removeTestnet() {
	s.mainnet.chain.step("stopping the testnet")
	s.everywhere("systemctl disable --now " + s.testnet.unit)
	s.mainnet.chain.step("removing the testnet")
	s.everywhere("rm -r " + s.testnet.home + "; userdel " + s.testnet.user)
	s.everywhere("roundtable healthcheck --role ready; systemctl is-enabled " + s.mainnet.unit)
}
