package install

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// TestMistakesAreCorrected makes the usual mistakes of a first install. Each must be named, and the guide's command
// alone must then cure it.
func TestMistakesAreCorrected(t *testing.T) {
	needDebian(t, "v0.0.1")
	release := build(t, "v0.0.1")
	docker := fmt.Sprintf("rt-mistakes-%d", time.Now().UnixNano())
	must(t, "docker", "network", "create", docker)
	t.Cleanup(func() { must(t, "docker", "network", "rm", docker) })
	chain, other := begin(t, docker, release.program), beginIn(t, docker, release.program, "other", newKey(t))
	bp1 := boot(t, docker, "bp1.example.org", "--cap-add", "SYS_PTRACE") // as root has on a host
	bp2 := boot(t, docker, "bp2.example.org")
	snapshot := chain.snapshot(t)
	for _, m := range []*machine{bp1, bp2} {
		chain.install(m.up())
		m.put(release.deb, "/root/")
		m.bring(chain.key, snapshot)
	}
	bp1.put(other.snapshot(t), "/root/other.bin")
	bp1.expect("! roundtable status", "roundtable init --start")

	guide := read(t, "install.md", "## Three hosts")
	found, join := guide.take("1.", 0), guide.take("2.", 1)
	with := func(command string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(command) }
	interrupted := func(command string) string { return "! timeout 30 " + command }
	const keys = "cat /var/lib/roundtable/{keys,finalizer-key.ini,tls/ca.key} | sha256sum"

	first := bp1.run("! " + with(found, "snapshot.bin", "other.bin", "--producers mybp", "--producers mybq"))
	if !strings.Contains(first, "on another chain") {
		t.Errorf("with another chain's snapshot, got %q, want that named", first)
	}
	firstKeys := bp1.run(keys)
	bp1.expect("! "+with(found, "--producers mybp", "--producers mybq"), "no such account: mybq")
	bp1.expect("! "+with(found, "bp1.example.org", "bp11.invalid"), "bp11.invalid.*does not resolve")
	bp1.expect(found, "m1 is ready")
	bp1.expect("roundtable config get producers", "^mybp$")
	bp1.expect(keys, regexp.QuoteMeta(firstKeys))
	token := regexp.MustCompile(`operate +(rt1_\w+)`).FindStringSubmatch(first)[1]
	bp1.run("ROUNDTABLE_TOKEN=" + token +
		" roundtable members --server https://bp1.example.org:9080 --ca /var/lib/roundtable/tls/ca.pem")
	bp1.expect("! "+with(found, "--producers mybp", "--producers alpha"), "nothing was changed")

	invitation := lastLine(bp1.run(guide.take("2.", 0))) + "\n"
	bp2.write("invitation", "600", invitation)
	join += " < invitation"
	bp2.expect(interrupted(with(join, "bp2.example.org", "127.0.0.9")), "--advertise")
	firewall := func(rule string) {
		pid := must(t, "docker", "inspect", "--format", "{{.State.Pid}}", bp2.name)
		must(t, "nsenter", "--target", pid, "--net", "nft", rule)
	}
	firewall("table inet closed { chain in { type filter hook input priority 0; tcp dport 9070 drop; }; }")
	bp2.expect(interrupted(join), `firewall.*9070`)
	firewall("delete table inet closed")
	bp2.expect(join, "m2 is ready")

	t.Log("begin anew: the second host to stop has no majority")
	chain.old.run("systemctl stop nodeos")
	bp1.run("roundtable takeover --yes")
	for _, m := range []*machine{bp2, bp1} {
		m.run("systemctl stop roundtable; find /var/lib/roundtable -mindepth 1 -delete")
	}
	bp1.run("systemctl start roundtable || true") // fails, and keeps trying
	bp1.expect(found, "m1 is ready")

	t.Log("folders that the sandbox hides")
	for _, dir := range []string{"/home/nodeos-data", "/var/tmp/nodeos", "/srv/chain/data"} {
		bp1.expect("umask 027; roundtable home allow "+dir, "may write")
		bp1.run("systemctl restart roundtable; nsenter --target $(systemctl show -P MainPID roundtable) --mount " +
			"setpriv --reuid roundtable touch " + dir + "/written; test -e " + dir + "/written")
	}
	bp1.expect("roundtable home allow /srv/late; roundtable doctor || true", "newer than the running service")
	bp1.expect("! roundtable home allow /root/data", "cannot write to /root/data")

	t.Log("settings that are not in force")
	bp1.write("/etc/roundtable/environment", "600", "ROUNDTABLE_LEASE_SLOTS=many\n")
	bp1.expect("! roundtable config check", "lease.slots")
	bp1.write("/etc/roundtable/environment", "600", "ROUNDTABLE_MANAGER_PRIORITY=5\n")
	bp1.expect("roundtable doctor || true", "running service lacks: ROUNDTABLE_MANAGER_PRIORITY")
	bp1.run(`sed -i 's/^id = .*/&\nagent_check = "127.0.0.1:9090"/' /var/lib/roundtable/config.toml`)
	bp1.until("status warns", "roundtable status", `manager.agent_check.*try: roundtable reload`)
	bp1.run("roundtable reload; ! roundtable status | grep agent_check")
}
