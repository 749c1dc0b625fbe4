package install

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
)

// power cuts the power of machines and switches it on again.
func power(on bool, hosts ...*machine) {
	word := map[bool]string{true: "start", false: "kill"}[on]
	var all sync.WaitGroup
	for _, m := range hosts {
		all.Go(func() {
			if out, err := command(m.t, 2*time.Minute, "docker", word, m.name); err != nil {
				m.t.Errorf("docker %s %s: %v: %s", word, m.name, err, out)
			}
		})
	}
	all.Wait()
}

// well waits until every member could produce and our slots are signed. The status still tells of the slots that were missed.
func (c *cluster) well(what string) {
	c.t.Helper()
	c.hosts[0].until(what+": three fit members", "roundtable members", `(?s)( yes\b.*){3}`)
	c.hosts[0].until(what+": the next window is signed", "roundtable round", `ours: ([6-9]|1\d) of 12`)
}

// replaceFounder loses bp1's disk, and restores its node from the backup.
func (c *cluster) replaceFounder() {
	bp1, bp2 := c.hosts[0], c.hosts[1]
	page := read(c.t, "troubleshooting.md", "## Replace a member")
	bp1.run("systemctl stop roundtable; rm -rf /var/lib/roundtable/*")
	invitation := bp2.run(page.take("", 0, "remove m3", "remove m1 --yes", "m3", "m1")) // --yes: there is no terminal
	join := read(c.t, "install.md", "## Three hosts").take("2.", 1, "bp2", "bp1", "--snapshot snapshot.bin", "--from-backup")
	bp1.enter(join, lastLine(invitation)+"\n")
	bp2.trustedBy(bp1)
	bp2.run(page.take("", 1, "bp3", "bp1"))
	bp1.run("roundtable init --start")
	page.complete()
}

// leave moves the producer to a plain nodeos on bp1 and uninstalls the cluster.
func (c *cluster) leave() {
	bp1, bp2 := c.hosts[0], c.hosts[1]
	page := read(c.t, "troubleshooting.md", "## Go back to plain nodeos")
	c.chain.step("Leave")
	bp1.run("cp --remove-destination /usr/bin/roundtable " + standIn) // nodeos must outlive the package
	bp1.run(page.take("", 0))
	bp1.expect(`key=$(grep -o 'PUB_BLS_.*=KEY:.*' /var/lib/roundtable/finalizer-key.ini); grep -cF "$key" /etc/nodeos/config.ini`, "^1$")
	bp1.run(page.take("", 1))
	bp1.until("nodeos follows the chain", "journalctl -u nodeos -o cat --no-pager -n 3", "Received block")
	bp2.until("our window runs", "roundtable round", "ours: [1-8] of 12")
	bp2.run(page.take("", 2) + " --yes")
	bp1.run(page.take("", 3))
	page.complete()
	c.everywhere(read(c.t, "install.md", "## Uninstall").take("", 0))
	bp1.until("nodeos signs a window", "journalctl -u nodeos -o cat --no-pager | grep -c 'Produced block'", `^(1[2-9]|[2-9]\d)$`)
	c.chain.judge(c.t)
}

// disasters are survived with the commands of the manual.
func (c *cluster) disasters() {
	bp1, bp2, bp3 := c.hosts[0], c.hosts[1], c.hosts[2]

	power(false, c.hosts...)
	power(true, c.hosts...)
	c.well("after a power loss everywhere")

	c.replaceFounder()
	c.well("after the loss of a member")

	// bp2 and bp3 burn.
	power(false, bp2, bp3)
	const lost = "The majority is lost for good"
	page := read(c.t, "troubleshooting.md", "## Lost quorum")
	bp1.expect(page.take(lost, 0), `No lost member answers \(m2, m3\)`)
	bp1.run(strings.Replace(page.take(lost, 1), "--lost m2,m3", "--lost m2,m3 --confirm-off m2,m3 --clock-checked", 1)) // what a terminal asks for
	const fence = time.Minute + 3*24*time.Second                                                                        // and up to three rounds of four producers
	bp1.within(fence, "it gets the lease", "roundtable history --kind lease.granted --lines 1", "after a recovery")
	bp1.until("it produces alone", "roundtable round", `ours: ([6-9]|1\d) of 12`)
	for i, m := range []*machine{bp2, bp3} {
		power(true, m)
		m.up()
		m.run(page.take(lost, 2))
		bp1.until(fmt.Sprintf("%d voters", i+2), "roundtable raft", fmt.Sprintf(`(?s)(voter.*){%d}`, i+2))
	}
	c.well("after the loss of the majority")
	if out := bp1.run("roundtable history --kind alarm.doubled --lines 5"); regexp.MustCompile(`(?i)doubled`).MatchString(out) {
		c.t.Errorf("a slot was signed twice:\n%s", out)
	}
}
