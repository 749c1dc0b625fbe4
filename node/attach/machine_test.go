package attach

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/chain/nodefiles"
	"roundtable/internal/instance"
	"roundtable/internal/proc"
	"roundtable/internal/proc/proctest"
	"roundtable/node/attach/running"
)

// producerINI is a producer whose key the schedule has. For the words in capitals, see machine.concrete.
const producerINI = `http-server-address = 127.0.0.1:PORT
producer-name = mybp
signature-provider = K1=KEY:SECRET
plugin = eosio::chain_api_plugin
plugin = eosio::producer_api_plugin
`

// machine is a fake host on which one nodeos, pid 41, runs under nodeos.service.
type machine struct {
	t       *testing.T
	dir     string
	port    string
	keys    [2]*k1.PrivateKey
	chain   *fakeChain
	system  *System
	options Options
	answers map[string]string // the output of commands, by the start of their line; "!" makes one fail
}

// fakeChain is the API of the machine's nodeos, and of a keosd.
type fakeChain struct {
	mu                        sync.Mutex
	paused, savanna           bool
	active, pending, proposed string // mybp's key; "": it is not in that schedule
	registered, wallet        string
	version                   string
	lastProducer              string // of all recent blocks
	failing                   string // the name of a call that answers 500
	behind                    time.Duration
}

// headID is the id of block 100, and headName how nodeos logs that block.
const (
	headID   = "00000064aabbccddeeff001122334455667788990011223344556677889900aa"
	headName = "aabbccddeeff0011... #100 @ 2020-01-01T00:00:00.000 signed by mybp [trxs: 0]\n"
)

func (c *fakeChain) change(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func (c *fakeChain) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	schedule := func(key string) string {
		const entry = `{"producer_name":%q,"authority":[0,{"threshold":1,"keys":[{"key":%q,"weight":1}]}]}`
		producers := fmt.Sprintf(entry, "alpha", developmentKey)
		if key != "" {
			producers = fmt.Sprintf(entry, "mybp", key) + "," + producers
		}
		return `{"version":1,"producers":[` + producers + `]}`
	}
	now := time.Now().Add(-c.behind).UTC().Format("2006-01-02T15:04:05.000")
	switch filepath.Base(r.URL.Path) {
	case c.failing:
		http.Error(w, "busy", http.StatusInternalServerError)
	case "get_info":
		fmt.Fprintf(w, `{"server_version_string":%q,"head_block_num":100,"head_block_time":%q}`, c.version, now)
	case "get_block_info":
		fmt.Fprintf(w, `{"block_num":100,"id":%q,"timestamp":%q,"producer":%q}`, headID, now, c.lastProducer)
	case "get_producer_schedule":
		fmt.Fprintf(w, `{"active":%s,"pending":%s,"proposed":%s}`, schedule(c.active), schedule(c.pending), schedule(c.proposed))
	case "get_table_rows":
		if c.registered == "" {
			fmt.Fprint(w, `{"rows":[]}`)
			return
		}
		fmt.Fprintf(w, `{"rows":[{"owner":"mybp","is_active":1,"producer_key":%q}]}`, c.registered)
	case "get_finalizer_info":
		fmt.Fprintf(w, `{"active_finalizer_policy":%s}`, map[bool]string{true: "{}", false: "null"}[c.savanna])
	case "paused":
		fmt.Fprint(w, c.paused)
	case "get_public_keys":
		_ = json.NewEncoder(w).Encode(strings.Fields(c.wallet))
	default:
		http.NotFound(w, r)
	}
}

const fakeNodeos = `#!/bin/sh
[ "$1" = --help ] || exec echo v1.2.2-04bdb089
printf '  %s\n' '--chain-state-db-size-mb arg (=1024)  size' '--p2p-listen-endpoint arg  address' '--contracts-console  print'
`

// must stops the test if a step of its setup has failed.
func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newMachine(t *testing.T, config string, args ...string) *machine {
	t.Helper()
	m := &machine{t: t, dir: nodefiles.Resolve(t.TempDir()), answers: map[string]string{
		"systemctl show --property=MainPID": "MainPID=41\n",
	}}
	must(t, os.Chmod(filepath.Dir(m.dir), 0o755), os.Chmod(m.dir, 0o755)) // root runs nodeos as its user
	for i := range m.keys {
		key, err := k1.Generate(rand.Reader)
		must(t, err)
		m.keys[i] = key
	}
	m.chain = &fakeChain{active: m.key(0), wallet: m.key(0), version: "v1.2.2", lastProducer: "mybp"}
	api := httptest.NewServer(m.chain)
	t.Cleanup(api.Close)
	_, m.port, _ = net.SplitHostPort(api.Listener.Addr().String())

	m.configure(config)
	line := append([]string{m.write("bin/nodeos", fakeNodeos), "--config-dir", "DIR/etc", "--data-dir", "DIR/data"}, args...)
	m.write("proc/41/cmdline", m.concrete(strings.Join(line, "\x00")+"\x00"))
	m.write("proc/41/status", "Uid:\t4242\t4242\t4242\t4242\nGid:\t4243\t4243\t4243\t4243\n")
	m.write("proc/41/cgroup", "0::/system.slice/nodeos.service\n")
	m.write("proc/41/stat", proctest.StatLine(proc.Stat{PID: 41, Name: "nodeos", Parent: 1, StartTicks: 100}))
	m.write("proc/41/oom_score_adj", "0\n")
	m.write("proc/stat", fmt.Sprintf("cpu 1\nbtime %d\n", time.Now().Add(-time.Hour).Unix()))
	m.write("data/blocks/blocks.log", "")
	m.link("proc/41/cwd", "/")
	m.system = &System{Proc: running.Proc(m.dir + "/proc"), Etc: "/etc", Run: m.run}
	m.options = Options{Home: instance.DefaultHome, Member: "m1", Cluster: "prod"}
	return m
}

func (m *machine) key(i int) string { return m.keys[i].Public().String() }

func (m *machine) run(_ context.Context, program string, args ...string) (string, error) {
	line := program + " " + strings.Join(args, " ")
	for start, output := range m.answers {
		if strings.HasPrefix(line, start) && output == "!" {
			return "", exitError(2)
		} else if strings.HasPrefix(line, start) {
			return output, nil
		}
	}
	return "", nil
}

// concrete fills in the machine's folder, its port and its two pairs of keys; symbolic does the reverse.
func (m *machine) concrete(text string) string {
	return strings.NewReplacer("PORT", m.port, "K1", m.key(0), "K2", m.key(1), "SECRET", m.keys[0].Export(),
		"OTHER", m.keys[1].Export(), "STATE", m.dir+"/fast/state", "DIR", m.dir).Replace(text)
}

func (m *machine) symbolic(text string) string {
	return strings.NewReplacer(m.dir, "DIR", m.key(0), "K1", m.key(1), "K2", ":"+m.port, ":PORT",
		m.keys[0].Export(), "SECRET", m.keys[1].Export(), "OTHER").Replace(text)
}

func (m *machine) write(name, text string) string {
	m.t.Helper()
	file := filepath.Join(m.dir, name)
	must(m.t, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755))
	return file
}

func (m *machine) link(name, target string) {
	m.t.Helper()
	file := filepath.Join(m.dir, name)
	must(m.t, os.MkdirAll(filepath.Dir(file), 0o755), os.Symlink(m.concrete(target), file))
}

// configure writes the config.ini that the node was started with.
func (m *machine) configure(config string) {
	m.t.Helper()
	m.write("etc/config.ini", m.concrete(config))
	m.age("etc/config.ini")
}

// age makes a file older than the node's process.
func (m *machine) age(name string) {
	m.t.Helper()
	past := time.Now().Add(-2 * time.Hour)
	must(m.t, os.Chtimes(filepath.Join(m.dir, name), past, past))
}

// logs makes a file with the text the node's standard error.
func (m *machine) logs(text string) {
	m.t.Helper()
	m.link("proc/41/fd/2", m.write("stderr.txt", text))
}

// draftPlan returns the plan, or the refusal with its hint. Neither may show a private key.
func (m *machine) draftPlan() (p *Plan, refusal string) {
	m.t.Helper()
	p, err := draftPlan(m.t.Context(), m.system, m.options)
	var problem *Problem
	var shown string
	switch {
	case errors.As(err, &problem):
		refusal = problem.Text + "\n" + problem.Hint
	case err != nil:
		m.t.Fatal(err)
	default:
		shown = strings.Join(p.Lines(), "\n")
	}
	for _, key := range m.keys {
		if strings.Contains(shown+refusal, key.Export()) {
			m.t.Errorf("a private key is shown:\n%s%s", shown, refusal)
		}
	}
	return p, refusal
}

// plan returns the plan, which must not be refused.
func (m *machine) plan() *Plan {
	m.t.Helper()
	p, refusal := m.draftPlan()
	if refusal != "" {
		m.t.Fatalf("refused: %s", m.symbolic(refusal))
	}
	return p
}

// contains fails the test unless a text has each wanted part, and none of those that begin with "!".
func (m *machine) contains(text string, wanted ...string) {
	m.t.Helper()
	text = m.symbolic(text)
	for _, want := range wanted {
		if part, absent := strings.CutPrefix(want, "!"); strings.Contains(text, part) == absent {
			m.t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

// refuses fails the test unless the plan is refused with each wanted text.
func (m *machine) refuses(wanted ...string) {
	m.t.Helper()
	p, refusal := m.draftPlan()
	if refusal == "" {
		m.t.Fatalf("not refused:\n%s", strings.Join(p.Lines(), "\n"))
	}
	m.contains(refusal, wanted...)
}

// planHas fails the test unless the plan has each wanted text.
func (m *machine) planHas(wanted ...string) *Plan {
	m.t.Helper()
	p := m.plan()
	m.contains(strings.Join(p.Lines(), "\n"), wanted...)
	return p
}
