package episodes

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/chain/k1"
	"roundtable/internal/durable"
	"roundtable/test/setup"
)

// mistake is a line that nodeos refuses.
const mistake = "no-such-option = 1\n"

var canQueue = regexp.MustCompile(`^(restart|upgrade|backup (create|restore|verify|sweep)) `)

// command runs a command in the step's manner. If it reports success, the promise must hold; nil promises nothing.
func (e *episode) command(s step, on *host, line string, promise func() bool) {
	e.waiting.Add(1)
	defer e.waiting.Add(-1)
	limit := commandLimit
	switch {
	case s.manner == "queue" && canQueue.MatchString(line):
		line += " --queue 2m"
	case s.manner == "twice":
		e.spawn(func() { e.command(step{}, on, line, promise) })
	case s.manner == "ctrl-c":
		limit = 2 * time.Second
	}
	if out, ok := e.run(on, limit, line); ok && promise != nil && !e.within(5*time.Second, promise) {
		e.complain("false success: %q said: %s", line, out)
	} else if !ok && s.manner == "must" {
		e.complain("failure: %q said: %s", line, out)
	}
}

// allRun reports whether every running node was started with a version, or with a line in its config.ini.
func (c *cluster) allRun(text string) bool {
	return !slices.ContainsFunc(c.nodes, func(h *host) bool {
		s := h.runs()
		return s.version != "" && !s.has(text)
	})
}

// restarted returns the promise that the hosts' present nodes have ended.
func restarted(hosts ...*host) func() bool {
	before := map[*host]int{}
	for _, h := range hosts {
		before[h] = h.node()
	}
	return func() bool {
		return !slices.ContainsFunc(hosts, func(h *host) bool { return before[h] != 0 && h.node() == before[h] })
	}
}

func (e *episode) handoff(s step) {
	h, epoch := e.choose(s.args[0]), e.view.Load().Lease.Epoch
	e.command(s, nil, "handoff --when now --wait "+h.ID, func() bool {
		lease := e.view.Load().Lease
		return lease.Holder == h.ID || lease.Epoch > epoch+1
	})
}

func (e *episode) moveLeader(s step) {
	e.command(s, nil, "leader transfer --to "+e.choose(s.args[0]).ID, nil)
}

func (e *episode) takeOver(s step) { e.run(e.choose(s.args[0]), 40*time.Second, "takeover --yes") }

// maintenance turns maintenance on for a while. Like an operator, it repeats the "off" if that reports a failure.
func (e *episode) maintenance(s step) {
	id := ""
	if s.args[0] != "all" {
		id = e.choose(s.args[0]).ID
	}
	e.run(nil, commandLimit, "maintenance on "+id)
	time.Sleep(seconds(s.args[1]))
	e.within(3*time.Minute, func() bool {
		_, ok := e.run(nil, commandLimit, "maintenance off "+id)
		return ok
	})
}

func (e *episode) restart(s step) {
	hosts := e.chooseAmong(e.nodes, s.args[0])
	what := "--rolling"
	if len(hosts) == 1 {
		what = hosts[0].ID
	}
	e.command(s, nil, "restart --wait "+what, restarted(hosts...))
}

func (e *episode) overlay(s step) {
	n := e.serial.Add(1)
	file, text := filepath.Join(e.Dir, fmt.Sprint("overlay-", n)), fmt.Sprintf("max-clients = %d\n", 100+n)
	line := text
	if s.args[0] == "bad" {
		text += mistake
	}
	e.must(os.WriteFile(file, []byte(text), 0o600))
	arrived := func() bool { return s.args[0] == "good" && e.allRun(line) }
	if s.isFlawed() {
		f := e.addFlaw(s, line)
		arrived = func() bool { return e.mayTakeEveryNode(f) }
	}
	e.command(s, nil, "config set --wait --yes --overlay "+file, func() bool {
		return arrived() || !s.isBroken() && e.serial.Load() != n
	})
}

// edit changes nodeos.ini. The operator corrects a mistake after a while.
func (e *episode) edit(s step) {
	line := fmt.Sprintf("sync-fetch-span = %d\n", 100+e.serial.Add(1))
	if s.isFlawed() {
		e.editWithFlaw(s, line)
		return
	}
	for _, h := range e.chooseAmong(e.nodes, s.args[0]) {
		save := func(more string) {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.edit.Store(line)
			h.saveINI(line + more)
		}
		e.spawn(func() {
			if s.args[1] == "bad" {
				save(mistake)
				time.Sleep(20 * time.Second)
			}
			save("")
		})
	}
}

// toggleKey adds a second key to the producer's key file, or takes it out again.
func (e *episode) toggleKey(step) {
	text, err := os.ReadFile(e.KeyFile())
	e.must(err)
	keys, second, _ := strings.Cut(setup.Tidy(string(text)), "\n")
	if second == "" {
		key, err := k1.Generate(rand.Reader)
		e.must(err)
		keys += "\n" + key.Export()
	}
	e.must(durable.Write(e.KeyFile(), []byte(setup.AsSaved(e.KeyFile(), keys+"\n"))))
}

func (e *episode) upgrade(s step) {
	tag, flags := e.tags[s.args[0]], strings.Join(s.args[1:], " ")
	if e.allRun(tag) {
		tag = e.tags["first"]
	}
	if flags == "--hard-fork" {
		flags += fmt.Sprint(" --at-block ", e.head()+60)
	}
	promise := func() bool { return e.allRun(tag) }
	if s.isFlawed() && tag != e.tags["first"] {
		f := e.addFlaw(s, tag)
		promise = func() bool { return e.mayTakeEveryNode(f) }
	}
	e.command(s, nil, "upgrade "+tag+" --yes --wait "+flags, promise)
}

func (e *episode) backup(s step) {
	before, _ := e.storedBackups() // without an answer, every backup counts as new
	e.command(s, nil, "backup create --wait --kind "+s.args[0], func() bool {
		var after []string
		e.within(time.Minute, func() bool { // all hosts may be down
			var err error
			after, err = e.storedBackups()
			return err == nil
		})
		return slices.ContainsFunc(after, func(id string) bool { return !slices.Contains(before, id) })
	})
}

func (e *episode) restore(s step) {
	h := e.choose(s.args[0])
	h.restored.Store(true)
	e.tally.Load().addUpset(h)
	e.command(s, nil, "backup restore latest --yes --accept-history-loss --wait --member "+h.ID, restarted(h))
}

func (e *episode) verify(s step) { e.command(s, nil, "backup verify latest --trial --wait", nil) }

func (e *episode) prune(s step) {
	if ids, _ := e.storedBackups(); len(ids) > 2 {
		e.command(s, nil, "backup rm --yes "+slices.Min(ids), nil)
	}
	e.command(s, nil, "backup sweep --wait", nil)
}

func (e *episode) cancel(s step) {
	if running := e.view.Load().Operations; len(running) > 0 {
		e.canceled.Store(true)
		e.command(s, nil, "operations cancel "+running[0].ID, nil)
	}
}

func (e *episode) reload(s step) {
	h := e.choose(s.args[0])
	before := h.processes(managerProcess)
	defer e.expectSameNode(h, 0)()
	e.command(s, h, "reload", func() bool { return len(before) == 0 || !slices.Equal(before, h.processes(managerProcess)) })
}
