package episodes

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/standin"
	"roundtable/internal/proc"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

var (
	realNodeos = os.Getenv("ROUNDTABLE_TEST_NODEOS")
	contracts  = os.Getenv("ROUNDTABLE_TEST_CONTRACTS")
)

// startCluster starts a cluster with TLS, finalizer keys, jobs and a backup, on a chain with three producers.
func startCluster(t *testing.T, s shape) *cluster {
	t.Helper()
	o := drill.Options{Nodeos: realNodeos, Secure: true, Namespaces: true, Producers: 3, Savanna: true}
	if s.has(noProducer) { // the chain must stay final without ours
		o.Producers = 7
	}
	if s.has(withWitness) {
		o.Managers, o.Witnesses = 2, 1
	}
	if s.has(withReader) {
		o.Readers = 1
	}
	if s.has(mainNet) {
		o.Profile = mainNet
	}
	c := &cluster{Box: box.New(t, built, o), shape: s}
	story, err := os.Create(filepath.Join(c.Dir, "story.log"))
	box.Must(t, err)
	t.Cleanup(func() { _ = story.Close() })
	c.story = log.New(story, "", log.Ltime|log.Lmicroseconds|log.LUTC)
	c.view.Store(new(wire.Overview))
	c.tally.Store(newTally(nil))
	c.writeVersions()
	hook := c.writeHook()
	for _, m := range c.Managers() {
		h := &host{Member: m, cluster: c, hasNode: slices.Contains(c.Members, m) || slices.Contains(c.Readers, m)}
		h.usage = map[string]float64{}
		h.edit.Store("")
		c.hosts = append(c.hosts, h)
		// Longer timeouts keep a busy machine from adding elections and failovers of its own.
		box.EditConfig(t, m, map[string]string{`\[raft\]`: "[lease]\nslots = 8\n[raft]\nheartbeat = \"1s\"\nelection = \"1s\""})
		box.EditConfig(t, m, map[string]string{`\[cluster\]`: fmt.Sprintf("[notify]\non_event = %q\n$0", hook)})
		if s.has(noProducer) {
			box.EditConfig(t, m, map[string]string{`producers = .*`: "no_producer = true"})
		}
		if h.hasNode {
			c.nodes = append(c.nodes, h)
			c.configureNode(h)
		}
		h.mountDisks()
	}
	box.Must(t, c.Start())
	for _, h := range c.hosts {
		h.network, err = os.Open(proc.Default.Path(h.PID(), "ns/net"))
		box.Must(t, err)
		t.Cleanup(func() { h.powerOff(); _ = h.network.Close() })
	}
	var background sync.WaitGroup
	t.Cleanup(background.Wait)
	background.Go(func() { c.every(300*time.Millisecond, c.observe) })
	background.Go(func() { c.every(2*time.Second, c.restartServices) })
	background.Go(func() { c.every(700*time.Millisecond, c.watchPayments()) })
	for _, h := range c.nodes {
		background.Go(func() { c.every(250*time.Millisecond, h.watchNode()) })
	}
	c.requireSound()
	c.addJobs()
	if out, ok := c.run(nil, commandLimit, "backup create --kind snapshot --queue 2m --wait"); !ok {
		t.Fatalf("the first backup failed: %s", out)
	}
	c.requireSound()
	c.history.check()
	c.newMessages()
	c.ready = time.Now()
	return c
}

func (c *cluster) requireSound() {
	c.T.Helper()
	if problems := c.settle(); len(problems) > 0 {
		c.T.Fatalf("the cluster %q does not come up: %q", c.shape, problems)
	}
}

// writeVersions writes a script for each version of nodeos. A broken one passes the trial on a temporary chain, and
// fails on a member's data; one with a flaw is crashed by watchNode. A real nodeos is the same program under all tags.
func (c *cluster) writeVersions() {
	c.tags = map[string]string{}
	starts := kit.Mkdir(c.T, c.Dir, startsFolder)
	for i, kind := range []string{"first", "good", "format", "exits", "dies", late, killed, produces} {
		tag := fmt.Sprint("v1.2.", 2+i)
		program := fmt.Sprintf("exec %s/simnodeos --sim-version %s", built, tag)
		if kind == "format" { // it cannot read the state of the others
			program += " --sim-build other"
		}
		flaw := map[string]string{"exits": "exit 254", "dies": program + ` --sim-exit-after 1s "$@"`}[kind]
		if realNodeos != "" {
			version, err := exec.Command(realNodeos, "--version").Output()
			box.Must(c.T, err)
			tag, program = strings.TrimSpace(string(version))+"+"+kind, "exec "+realNodeos
			flaw = map[string]string{"exits": "exit 254", "dies": "kill -ABRT $$"}[kind]
		}
		c.tags[kind] = tag
		kit.WriteFileMode(c.T, filepath.Join(c.Dir, tag), fmt.Sprintf(`#!/bin/sh
case "$2" in %s/??/node/config)
	home=${2%%/node/config}
	{ echo %s; cat "$2/config.ini"; } > %s/${home##*/}/$$
	%s
esac
%s "$@"
`, c.Dir, tag, starts, flaw, program), 0o755)
	}
}

func (c *cluster) configureNode(h *host) {
	t := c.T
	snapshots, bandwidth := standin.ScaledSnapshotEvery.String(), "150KiB" // so slow that faults meet a transfer
	if c.shape.has(noSnapshots) {
		snapshots = "0s"
	}
	if c.shape.has(mainNet) {
		bandwidth = "15MiB"
	} else if realNodeos != "" {
		bandwidth = "500KiB"
	}
	changes := map[string]string{
		`(?m)^path = .*`:    fmt.Sprintf("path = %q", filepath.Join(c.Dir, c.tags["first"])),
		`crash_budget = .*`: fmt.Sprintf("snapshot_every = %q", snapshots),
		`\[backup.repositories.default\]`: fmt.Sprintf(
			"[backup]\nkeep_old = \"1m\"\n$0\nkeep_last = 2\nupload_limit = %q\ndownload_limit = %[1]q", bandwidth),
	}
	box.EditConfig(t, h.Member, map[string]string{`(?m)^(\[upgrade\]\nmin_ready = .*\n)?`: ""}) // the sandbox's own
	if !c.shape.has(defaultWait) {
		changes[`\z`] = fmt.Sprintf("\n[upgrade]\nmin_ready = %q\n", minReady)
	}
	if c.shape.has(noGenesis) {
		changes[`"--genesis-json", "[^"]*", `] = ""
		changes[`\[raft\]`] = fmt.Sprintf("[bootstrap]\ngenesis = %q\n$0", filepath.Join(c.Dir, "genesis.json"))
	}
	if realNodeos == "" {
		speed := `"--sim-slow-stop=2s", "--sim-slow-start=1s", `
		if c.shape.has(mainNet) {
			speed = ""
		}
		changes[`args = \[`] = `$0"--sim-p2p-reconnect=1s", "--sim-calibration=10ms", ` + speed
	}
	h.baseINI = "chain-state-db-size-mb = 512\nconnection-cleanup-period = 2\n"
	if slices.Contains(c.Readers, h.Member) {
		changes[`\[node\]`] = fmt.Sprintf("$0\nconfig_template = %q", h.iniFile())
	} else {
		if c.shape.has(noProducer) {
			changes[`\[signer\]\n.*\n.*\n`] = ""
		} else {
			h.baseINI += kit.ReadFile(t, h.iniFile())
		}
		if c.shape.has(noBlockLog) {
			h.baseINI += "block-log-retain-blocks = 0\n"
			if c.shape.has(mainNet) {
				changes[`"--block-log-retain-blocks=\d+", `] = ""
			}
		}
		if c.shape.has(noFinalizer) || c.shape.has(noProducer) {
			changes[`\[finalizer\]\n.*\n.*\n`] = ""
		}
	}
	if c.shape.has(withHistory) && h.ID == historyHost {
		h.baseINI += historyINI()
		if c.shape.has(mainNet) { // with a log that short, no snapshot would fit the history
			changes[`"--block-log-retain-blocks=\d+", `] = ""
		}
		c.history = &history{host: h, first: map[string]uint32{}, aside: map[string]bool{}}
	}
	box.EditConfig(t, h.Member, changes)
	kit.Mkdir(t, h.startsDir())
	kit.WriteFileMode(t, h.iniFile(), h.baseINI, 0o600)
	for _, tag := range c.tags {
		kit.WriteFile(t, filepath.Join(kit.Mkdir(t, h.Home, "versions", tag), "run.toml"),
			fmt.Sprintf("[node]\nbinary = %q\n", filepath.Join(c.Dir, tag)))
	}
}

// addJobs adds a command, and a transfer of one unit to alice.
func (c *cluster) addJobs() {
	if realNodeos != "" {
		box.Must(c.T, c.DeployToken(c.T.Context(), contracts))
	}
	setup.Save(c.T, filepath.Join(c.JobsDir(), "work.toml"), "every = \"20s\"\n[command]\nrun = [\"sleep\", \"2\"]\n")
	setup.Save(c.T, filepath.Join(c.JobsDir(), "pay.toml"), c.transferJob(fmt.Sprintf("every = %q", payEvery), "0.0001"))
}
