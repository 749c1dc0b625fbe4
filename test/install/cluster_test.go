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
	"roundtable/internal/excuse"
	"roundtable/test/box"
)

// TestThreeHosts sets up a cluster of three machines by the commands of docs/install.md, on a chain whose nodes exist already, and takes
// production over from the old one. Then it upgrades, removes and installs the package.
func TestThreeHosts(t *testing.T) {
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
	c.set(guide)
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

// set follows the sections 1 to 7.
func (c *cluster) set(guide *chapter) {
	bp1 := c.hosts[0]
	c.everywhere(guide.take("1.", 0))
	snapshot := c.chain.snapshot(c.t)
	for i, m := range c.hosts {
		m.allow(guide)
		id, host := fmt.Sprintf("m%d", i+1), fmt.Sprintf("bp%d.example.org", i+1)
		m.enter(guide.take("2.", 0), c.chain.key+"\n")
		m.run(guide.take("2.", 1))
		names := []string{"m2", id}
		if i < 2 {
			m.put(snapshot, "/root/snapshot.bin")
			m.run(guide.take("3.", 0))
		} else {
			c.copyData(m, snapshot)
			m.run(guide.take("3.", 1))
			names = append(names, "bp2.example.org", host, host, "bp2.example.org", " --snapshot snapshot.bin", "")
		}
		if i == 0 {
			c.token = regexp.MustCompile(`operate +(rt1_\w+)`).FindStringSubmatch(m.run(guide.take("4.", 0)))[1]
		} else {
			invitation := bp1.run(guide.take("6.", 0, names...))
			m.enter(guide.take("6.", 1, names...), lastLine(invitation)+"\n")
		}
		// Whether the disk and the clock pass depends on this machine.
		m.expect(guide.take("5.", 0)+" || true", `[1-9]\d* passed, .* failed`)
		m.run(guide.take("5.", 1))
		m.until("the node is in sync", "roundtable healthcheck --role synced", "")
	}
	bp1.until("three voters", "roundtable raft", `(?s)(voter.*){3}`)
	c.hosts[1].write("ca.key", "600", bp1.run("cat /var/lib/roundtable/tls/ca.key")+"\n")
	c.hosts[1].run(guide.take("6.", 2))
	check, plan, _ := strings.Cut(guide.take("7.", 0), "\n")
	for _, m := range c.hosts {
		m.run(addRepository)
		m.run(check)
	}
	bp1.run(plan)
}

// allow lets the service write to the share with the backups, as the page does it for data of nodeos elsewhere.
func (m *machine) allow(guide *chapter) {
	m.t.Helper()
	const elsewhere = "nodeos' data elsewhere"
	m.run("chown roundtable /mnt/backups")
	m.write("/root/lines", "644", guide.take(elsewhere, 1, "/data/nodeos", "/mnt/backups")+"\n")
	m.run("export SYSTEMD_EDITOR='cp /root/lines'\nscript -qec '" + guide.take(elsewhere, 0) + "' /dev/null") // it wants a terminal
}

// copyData makes the data of a nodeos that was stopped in order.
func (c *cluster) copyData(m *machine, snapshot string) {
	m.put(snapshot, "/root/snapshot.bin")
	m.run(`mkdir -p /path/of/the/copy
timeout --preserve-status 3 nodeos --config-dir /tmp --data-dir /path/of/the/copy --snapshot /root/snapshot.bin --http-server-address 127.0.0.1:8888 --p2p-listen-endpoint 127.0.0.1:9876 > nodeos.log 2>&1 || { cat nodeos.log; false; }
rm -rf /path/of/the/copy/finalizers`)
}

// produce follows the sections 8 to 10.
func (c *cluster) produce(guide *chapter) {
	bp1 := c.hosts[0]
	c.everywhere("sed -i '/^nofailover = true/d' /var/lib/roundtable/config.toml") // instead of an editor
	bp1.until("the old node is noticed", "roundtable status", "another node produces for mybp")
	// The gap lasts 18 seconds. At least 13 of them must be left for the takeover.
	bp1.until("the old node's window has just ended", "roundtable status", `next window in 0:1[4-7] `)
	if out, err := c.chain.old.try(guide.take("8.", 0), ""); err == nil {
		c.t.Errorf("pgrep still finds a nodeos: %s", out)
	}
	c.hosts[1].run(guide.take("8.", 1) + " --yes") // instead of the answer to its question
	c.healthy(bp1)
	bp1.until("a window is signed", guide.take("8.", 2)+" --output json | tr -d ' \n'", `"due":12,"signed":12,"missed":0`)
	c.backup = regexp.MustCompile(`done: (\S+):`).FindStringSubmatch(bp1.run(guide.take("8.", 3)))[1]
	bp1.run(guide.take("9.", 0))

	away := c.chain.old
	away.write("ca.pem", "644", bp1.run("cat /var/lib/roundtable/tls/ca.pem"))
	away.enter(guide.take("10.", 0), c.token+"\n")
}

// healthy waits until a host's status has no alert.
func (c *cluster) healthy(m *machine) {
	c.t.Helper()
	box.Eventually(c.t, 90*time.Second, "a status without alerts", func(context.Context) error {
		out, err := m.try("roundtable status", "")
		return errors.Join(err, box.CheckNoAlerts(c.t, out, func() []excuse.Period {
			var round wire.Round
			box.Must(c.t, json.Unmarshal([]byte(m.run("roundtable round --output json")), &round))
			return box.MissedSlots(round)
		}))
	})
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
