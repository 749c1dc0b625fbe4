package cures

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(6)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}

const patience = 60 * time.Second

// The usual shapes of a cluster.
var (
	single     = drill.Options{Managers: 1}
	pair       = drill.Options{Managers: 2}
	withReader = drill.Options{Managers: 1, Readers: 1}
)

// A cluster is a sandbox, and an operator with a shell on its hosts.
type cluster struct {
	*box.Box
	first, last *drill.Member // the founder, and the member that joins last
	here        *drill.Member // where the operator is; last by default
	clients     map[*drill.Member]*client.Client
	cured       []string // the codes of the alerts that came and went
	changed     []string // the keys that were set while the manager ran
}

// newCluster lays a cluster out, and gives each node a nodeos.ini.
func newCluster(t *testing.T, o drill.Options) *cluster {
	t.Helper()
	b := box.New(t, built, o)
	all := b.Managers()
	c := &cluster{Box: b, first: all[0], last: all[len(all)-1], clients: map[*drill.Member]*client.Client{}}
	c.here = c.last
	for _, m := range all {
		c.appendTo(iniOf(m), "")
		c.write(m, "node.config_template", quote(iniOf(m)), "upgrade.min_ready", `"0s"`)
		// Longer timeouts keep a busy machine from adding elections and failovers of its own.
		c.write(m, "raft.heartbeat", `"1s"`, "raft.election", `"1s"`, "lease.slots", "8")
	}
	if o.Nodeos == "" {
		c.AddNodeArgs(func(*drill.Member) []string { return []string{"--sim-p2p-reconnect=1s", "--sim-calibration=10ms"} })
	}
	return c
}

// up starts the cluster, with the first member as the holder.
func (c *cluster) up() {
	c.T.Helper()
	c.Up()
	if c.View().Holder() != c.first.ID {
		c.HandOver(c.first, c.first.ID)
	}
	c.must(c.SettleReaders(c.T.Context()))
}

// upAsRelays starts the cluster without a producer. Its chain needs other producers.
func (c *cluster) upAsRelays() {
	for _, m := range c.Members {
		box.EditConfig(c.T, m, map[string]string{`producers = .*`: "no_producer = true", `\[signer\]\n.*\n.*\n`: ""})
	}
	c.must(c.Start())
	c.awaitOutput("roundtable healthcheck --role synced && echo serves", "serves")
}

func (c *cluster) must(err error) {
	c.T.Helper()
	box.Must(c.T, err)
}

// api returns a client for the socket on the operator's host, which answers without a leader too.
func (c *cluster) api() *client.Client {
	if c.clients[c.here] == nil {
		cl, err := client.New(client.Config{Servers: []string{"unix://" + in(c.here, "api.sock")}})
		c.must(err)
		c.T.Cleanup(cl.Close)
		c.clients[c.here] = cl
	}
	return c.clients[c.here]
}

func quote(text string) string { return fmt.Sprintf("%q", text) }

func in(m *drill.Member, name string) string { return filepath.Join(m.Home, name) }

const templateName = "template.ini"

func iniOf(m *drill.Member) string { return in(m, templateName) }

// put replaces a file at once, as the setup's user would save it, and returns its path. A script is made executable.
func (c *cluster) put(path, text string) string {
	mode := os.FileMode(0o600)
	if strings.HasPrefix(text, "#!") {
		mode = 0o700
	}
	switch name := filepath.Base(path); {
	case name == templateName:
		text = setup.Template(path, text)
	case name != "space" && !strings.HasSuffix(name, ".sh"): // the stand-in or a shell reads those
		text = setup.AsSaved(path, text)
	}
	c.must(os.Rename(kit.WriteFileMode(c.T, filepath.Join(filepath.Dir(path), ".new"), text, mode), path))
	return path
}

func (c *cluster) script(name, body string) string {
	return c.put(filepath.Join(c.Dir, name), "#!/bin/sh\n"+body+"\n")
}

func (c *cluster) appendTo(path, text string) {
	old, _ := os.ReadFile(path) // it need not exist
	c.put(path, setup.Tidy(string(old))+text)
}

// write sets keys of a member's config.toml, given as pairs of a key and its value in TOML. "" removes a key.
func (c *cluster) write(m *drill.Member, pairs ...string) {
	text := box.ReadConfig(c.T, m)
	for i := 0; i < len(pairs); i += 2 {
		dot := strings.LastIndexByte(pairs[i], '.')
		header, name := "\n["+pairs[i][:dot]+"]", pairs[i][dot+1:]
		before, rest, _ := strings.Cut(text, header)
		section, _, _ := strings.Cut(rest, "\n[")
		if pairs[i+1] != "" {
			header += "\n" + name + " = " + pairs[i+1]
		}
		text = before + header + regexp.MustCompile(`\n`+name+` = .*`).ReplaceAllString(section, "") + rest[len(section):]
	}
	c.put(in(m, "config.toml"), text+"\n")
}

// try runs a shell line on a member's host, in its home.
func (c *cluster) try(m *drill.Member, line string) (string, error) {
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.WaitDelay = m.Home, time.Second
	cmd.Env = []string{"PATH=" + built + ":" + os.Getenv("PATH"), "HOME=" + c.Dir, "ROUNDTABLE_HOME=" + m.Home}
	cmd.Env = append(cmd.Env, c.Environment()...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// runOn is try for a line that must succeed.
func (c *cluster) runOn(m *drill.Member, line string) string {
	c.T.Helper()
	out, err := c.try(m, line)
	if err != nil {
		c.T.Fatalf("%s on %s: got %v, want success:\n%s", line, m.ID, err, out)
	}
	return strings.TrimSpace(out)
}

func (c *cluster) run(line string) string {
	c.T.Helper()
	return c.runOn(c.here, line)
}

// matches compares a text with a pattern, however its lines are wrapped.
func matches(text, pattern string) error {
	if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(text), " ")) {
		return fmt.Errorf("got %q, want it to match %q", text[max(0, len(text)-3000):], pattern)
	}
	return nil
}

// expect runs a line once, whether or not it succeeds, and checks its output.
func (c *cluster) expect(line, pattern string) {
	c.T.Helper()
	out, _ := c.try(c.here, line)
	c.must(matches(out, pattern))
}

// awaitOutput repeats a line that changes nothing until its output matches.
func (c *cluster) awaitOutput(line, pattern string) {
	c.T.Helper()
	c.Eventually(patience, line, func(context.Context) error {
		out, _ := c.try(c.here, line)
		return matches(out, pattern)
	})
}

func (c *cluster) awaitLog(pattern string) {
	c.T.Helper()
	c.awaitOutput("cat manager.log", pattern)
}

// awaitMember waits until the operator sees a member in some state.
func (c *cluster) awaitMember(m *drill.Member, what string, ok func(wire.Member) bool) {
	c.T.Helper()
	c.Eventually(patience, m.ID+" "+what, func(ctx context.Context) error {
		o, err := c.api().Overview(ctx)
		for _, seen := range o.Members {
			if seen.ID == m.ID && ok(seen) {
				return nil
			}
		}
		return fmt.Errorf("got %+v and error %w", o.Members, err)
	})
}

// whileStopped stops a member's service, does something, and starts it again.
func (c *cluster) whileStopped(m *drill.Member, do func()) {
	c.Stop(m)
	do()
	c.must(c.StartMember(m))
}

// wrap starts a member's nodeos through a script, which first runs some lines if it starts the member's own node.
func (c *cluster) wrap(m *drill.Member, lines string) {
	body := fmt.Sprintf("if [ \"$2\" = %s/node/config ]; then cd %[1]s; %s\nfi\nexec %s/simnodeos \"$@\"", m.Home, lines, built)
	c.write(m, "node.path", quote(c.script(m.ID+"-nodeos", body)))
}

// snapshotOf has a member's node write a chain snapshot, and moves it out of that node's reach.
func (c *cluster) snapshotOf(m *drill.Member) string {
	_, body, err := box.HTTP(c.T.Context(), "POST", m.NodeHTTP()+"/v1/producer/create_snapshot")
	c.must(err)
	made := regexp.MustCompile(`/[^"]*\.bin`).FindString(body)
	path := filepath.Join(kit.Mkdir(c.T, c.Dir, "from-"+filepath.Base(made)), setup.SnapshotName(filepath.Base(made)))
	c.must(os.Rename(made, path))
	return path
}

// withoutLocalSources leaves the last node nothing from which to rebuild its state.
func (c *cluster) withoutLocalSources() {
	c.appendTo(iniOf(c.last), "block-log-retain-blocks = 0\n")
	box.EditConfig(c.T, c.last, map[string]string{`"--genesis-json", "[^"]*", `: ""})
	c.write(c.last, "node.snapshot_every", `"0s"`, "bootstrap.genesis", quote(filepath.Join(c.Dir, "genesis.json")))
}

const backUp = "roundtable backup create --kind snapshot --queue 1m --wait"
