package install

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill/stall"
	"roundtable/test/box"
)

// TestThreeHosts sets up a cluster of three machines by the commands of docs/install.md, on a chain whose nodes exist already, and takes
// production over from the old one. Then it upgrades, removes and installs the package.
func TestThreeHosts(t *testing.T) {
	t.Attr("ci", "long")
	needDebian(t, "v0.0.1", "v0.0.2")
	first, second := build(t, "v0.0.1"), build(t, "v0.0.2")
	docker := fmt.Sprintf("rt-install-%d", time.Now().UnixNano())
	must(t, "docker", "network", "create", docker)
	t.Cleanup(func() {
		must(t, "docker", "network", "rm", docker)
		must(t, "docker", "volume", "rm", docker)
	})

	guide := read(t, "install.md", "## Three hosts")
	c := cluster{t: t}
	for i := range 3 {
		c.hosts = append(c.hosts, boot(t, docker, fmt.Sprintf("bp%d.example.org", i+1), "--volume", docker+":/mnt/backups"))
	}
	n := begin(t, docker, first.program)
	c.chain = n
	for _, m := range c.hosts {
		n.install(m.up())
		m.put(first.deb, "/root/")
	}
	n.step("setup, while the old node produces")
	c.setUp(guide)
	n.step("takeover")
	c.produce(guide)
	guide.complete()
	n.step("Service")
	t.Run("Service", func(t *testing.T) { c.in(t).service() })
	n.step("Upgrade")
	t.Run("Upgrade", func(t *testing.T) { c.in(t).upgrade(second) })
	if signed := n.judge(t); signed < 48 {
		t.Errorf("the chain has only %d blocks of our producer", signed)
	}
	t.Run("Remove", func(t *testing.T) { c.in(t).remove() })
	if t.Run("Disasters", func(t *testing.T) { c.in(t).disasters() }) { // stop after a failure, so that the last log lines show it
		t.Run("Leave", func(t *testing.T) { c.in(t).leave() })
	}
}

// cluster is on the hosts bp1 to bp3, as in docs/install.md.
type cluster struct {
	t      *testing.T
	chain  *network
	hosts  []*machine
	token  string // with the role operate
	backup string // the first one
}

// in is the same cluster in a part of the test.
func (c cluster) in(t *testing.T) *cluster {
	hosts := make([]*machine, len(c.hosts))
	for i, m := range c.hosts {
		hosts[i] = m.in(t)
	}
	return &cluster{t, c.chain, hosts, c.token, c.backup}
}

// everywhere runs a script on all hosts at the same time.
func (c *cluster) everywhere(script string) {
	c.t.Helper()
	errs := make([]error, len(c.hosts))
	var running sync.WaitGroup
	for i, m := range c.hosts {
		running.Go(func() {
			if out, err := m.try(script, ""); err != nil {
				errs[i] = fmt.Errorf("%s: %w\n%s", m.name, err, out)
			}
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		c.t.Fatalf("%s: %v", script, err)
	}
}

const addRepository = `printf '\n[backup.repositories.default]\nurl = "file:///mnt/backups/roundtable?create_dir=true"\n' >> /var/lib/roundtable/config.toml`

const nodeosINI = `chain-state-db-size-mb = 256
p2p-peer-address = peer1.example.net:9876
resource-monitor-not-shutdown-on-threshold-exceeded = true
`

// bring puts the package and the files that the guides ask for on a host.
func (m *machine) bring(key, snapshot string) {
	m.t.Helper()
	m.run(read(m.t, "install.md", "## The package").take("", 0))
	m.write("producer.key", "600", key+"\n")
	m.write("nodeos.ini", "600", nodeosINI)
	m.put(snapshot, "/root/snapshot.bin")
}

// form follows the sections 1 and 2, and returns what init printed on each host.
func (c *cluster) form(guide *chapter) []string {
	printed := []string{c.hosts[0].run(guide.take("1.", 0))}
	for i, m := range c.hosts[1:] {
		names := []string{"m2", fmt.Sprint("m", i+2), "bp2", fmt.Sprint("bp", i+2)}
		invitation := c.hosts[0].run(guide.take("2.", 0, names...))
		printed = append(printed, m.enter(guide.take("2.", 1, names...), lastLine(invitation)+"\n"))
	}
	c.hosts[0].expect("roundtable raft", `(?s)(voter.*){3}`)
	c.hosts[0].expect("roundtable lease --output json", `"epoch": 0`)
	return printed
}

// setUp forms the cluster, after two false starts, and gives it a repository.
func (c *cluster) setUp(guide *chapter) {
	bp1, snapshot := c.hosts[0], c.chain.snapshot(c.t)
	for _, m := range c.hosts {
		m.bring(c.chain.key, snapshot)
		m.run(guide.take("nodeos' data elsewhere", 0, "/data/nodeos", "/mnt/backups"))
	}
	bp1.expect("! "+guide.take("1.", 0, "producer.key", "nodeos.ini"), "again with --key-file")
	failed := bp1.run("! " + guide.take("1.", 0, "snapshot.bin", "nodeos.ini"))
	bp1.expect("systemctl is-active roundtable || true", "^inactive$")
	tokens := regexp.MustCompile(`operate +(rt1_\w+)`).FindAllStringSubmatch(failed+c.form(guide)[0], -1)
	c.token = tokens[len(tokens)-1][1]
	bp1.expect(guide.take("1.", 0), "(?s)m1 is ready.*roundtable takeover")
	bp1.expect("find /var/lib/roundtable ! -user roundtable", "^$")

	c.hosts[1].write("ca.key", "600", bp1.run("cat /var/lib/roundtable/tls/ca.key")+"\n")
	c.hosts[1].run(read(c.t, "security.md", "## Change keys").take("CA", 0))
	for _, m := range c.hosts {
		m.run(addRepository + "; roundtable backup check")
	}
}

// awaitWindow waits until the cluster has signed a whole window.
func (m *machine) awaitWindow() {
	m.t.Helper()
	m.until("a window is signed", "roundtable round --output json | tr -d ' \n'", `"due":12,"signed":12,"missed":0`)
}

// produce follows the rest of the chapter.
func (c *cluster) produce(guide *chapter) {
	bp1 := c.hosts[0]
	// The gap lasts 18 seconds. At least 13 of them must be left for the takeover.
	bp1.until("the old node's window has just ended", "roundtable status", `next window in 0:1[4-7] `)
	if out, err := c.chain.old.try(guide.take("3.", 1), ""); err == nil {
		c.t.Errorf("pgrep still finds a nodeos: %s", out)
	}
	c.hosts[1].run(guide.take("3.", 0) + " --yes") // instead of the answer to its question
	c.healthy(bp1)
	bp1.awaitWindow()
	backup := bp1.run("roundtable backup create --kind snapshot --wait")
	c.backup = regexp.MustCompile(`done: (\S+):`).FindStringSubmatch(backup)[1]
	bp1.run(guide.take("4.", 0))

	away := c.chain.old
	away.write("ca.pem", "644", bp1.run("cat /var/lib/roundtable/tls/ca.pem"))
	away.enter(guide.take("From your own machine", 0), c.token+"\n")
}

// healthy waits until a host's status has no alert.
func (c *cluster) healthy(m *machine) {
	c.t.Helper()
	box.Eventually(c.t, 90*time.Second, "a status without alerts", func(context.Context) error {
		out, err := m.try("roundtable status", "")
		return errors.Join(err, box.CheckNoAlerts(c.t, out, func() []stall.Period {
			var round wire.Round
			box.Must(c.t, json.Unmarshal([]byte(m.run("roundtable round --output json")), &round))
			return box.MissedSlots(round)
		}))
	})
}

// awaitEqualSettings waits until no host's status says that the members' settings differ.
func (c *cluster) awaitEqualSettings() {
	c.t.Helper()
	for _, m := range c.hosts {
		m.until("no settings differ",
			`roundtable status --output json > status.json; ! grep -C 4 '"settings_differ"' status.json`, "")
	}
}

// until repeats a command until it succeeds and its output matches an expression.
func (m *machine) until(what, script, want string) {
	m.t.Helper()
	m.within(90*time.Second, what, script, want)
}

// within is until with a time limit of its own.
func (m *machine) within(limit time.Duration, what, script, want string) {
	m.t.Helper()
	expression := regexp.MustCompile(want)
	box.Eventually(m.t, limit, what, func(context.Context) error {
		out, err := m.try(script, "")
		if err == nil && !expression.MatchString(out) {
			err = fmt.Errorf("%q is not in it", want)
		}
		if err != nil {
			time.Sleep(250 * time.Millisecond) // docker exec takes more CPU than the whole cluster
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
}

func lastLine(s string) string { return s[strings.LastIndexByte(s, '\n')+1:] }
