package episodes

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/fsm"
	"roundtable/test/kit"
)

// An allowance is the most that the cluster may do in response to some steps. A loop exceeds it.
type allowance struct {
	starts   int // of each node, apart from those after a flaw's crash
	crashes  int // of each node, by a configuration; those by a version go on until the operator follows the hint
	upgrades int
	rollouts int
	restores int // apart from one for each time that a node was ended or crashed
	messages int
}

func (a allowance) plus(b allowance) allowance {
	return allowance{
		a.starts + b.starts, a.crashes + b.crashes, a.upgrades + b.upgrades, a.rollouts + b.rollouts,
		a.restores + b.restores, a.messages + b.messages,
	}
}

var (
	// forAnyEpisode has the messages that end the previous episode's alerts.
	forAnyEpisode = allowance{messages: 4}
	// forAFault lets it end a node, make a step begin again, and delay the way back from a flaw.
	forAFault = allowance{starts: 2, crashes: 2, rollouts: 2, restores: 1, messages: 5}
	// forAHint is for a command that the operator runs because status suggests it.
	forAHint = allowance{starts: 1, upgrades: 1, rollouts: 1, restores: 1, messages: 2}
)

func (s step) allowance() allowance {
	a := allowance{messages: 2}
	switch s.verb {
	case "restart", "backup":
		a.starts = 1
	case "restore":
		a.starts, a.restores = 2, 1 // a restore that fails is undone
	case "upgrade":
		a.starts, a.upgrades = 2, 1 // there and back
	case "overlay", "key":
		a.starts, a.rollouts = 1, 1
	case "edit":
		a.starts, a.rollouts = 1, 2 // the members notice their files at different times
	case "cancel", "handoff", "leader", "maintenance": // they can end an automatic rollout, which then begins again
		a.starts, a.rollouts = 1, 1
	case "bonus", "prune", "takeover", "verify":
	default:
		return forAFault
	}
	if s.changesConfiguration() && (s.isBroken() || s.isFlawed()) { // there and back
		a = a.plus(allowance{starts: 1, rollouts: 1})
	}
	if s.isFlawed() {
		a = a.plus(allowance{crashes: 2, messages: 4})
	}
	if slices.Contains(s.args, killed) { // the first kill is no evidence
		a = a.plus(allowance{crashes: 1, rollouts: 1})
	}
	if s.manner == "twice" {
		return a.plus(a)
	}
	return a
}

// messagesFile has the title of each notification.
func (c *cluster) messagesFile() string { return filepath.Join(c.Dir, "messages.log") }

// writeHook writes the program for notify.on_event.
func (c *cluster) writeHook() (path string) {
	kit.WriteFile(c.T, c.messagesFile(), "")
	script := fmt.Sprintf("#!/bin/sh\necho $(date -u +%%T) \"$ROUNDTABLE_TITLE\" >> %s\n", c.messagesFile())
	path = filepath.Join(c.Dir, "on-event")
	kit.WriteFileMode(c.T, path, script, 0o700)
	return path
}

// newMessages returns how many notifications were sent since its last call.
func (c *cluster) newMessages() int {
	before := c.messages
	c.messages = strings.Count(kit.ReadFile(c.T, c.messagesFile()), "\n")
	return c.messages - before
}

// checkLimits complains of restarts, restores and messages that the steps do not explain.
func (e *episode) checkLimits() {
	a, t := forAnyEpisode, e.tally.Load()
	for _, s := range e.steps {
		a = a.plus(s.allowance())
	}
	for range e.followed {
		a = a.plus(forAHint)
	}
	limit := func(what string, got, most int) {
		if e.story.Printf("%s: %d, at most %d", what, got, most); got > most {
			e.complain("too many %s: got %d, want at most %d", what, got, most)
		}
	}
	for _, h := range e.nodes {
		starts, ends, crashes := t.of(h)
		a.restores += ends + len(crashes)
		limit("starts of the node of "+h.ID, starts, a.starts+len(crashes))
		limit("crashes of "+h.ID+" by a configuration", len(slices.DeleteFunc(crashes, (*flaw).isVersion)), a.crashes)
	}
	limit("upgrades", t.count(fsm.KindUpgrade), a.upgrades)
	limit("rollouts", t.count(fsm.KindRollout), a.rollouts)
	limit("restores", t.count(fsm.KindRestore), a.restores)
	limit("messages", e.newMessages(), a.messages)
}
