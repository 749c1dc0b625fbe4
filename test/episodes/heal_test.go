package episodes

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/drill/stall"
	"roundtable/test/box"
)

// An outcome is the first remedy that made a cluster sound again.
type outcome string

const (
	alone   outcome = "healed alone"
	byHints outcome = "by hints"
	byHand  outcome = "by hand"
	never   outcome = "not even by a restart"
)

// patience is how long a cluster may show no new state before it counts as stuck. It exceeds the minute after which
// an operation gives a member up.
const patience = 100 * time.Second

// heal waits for the cluster to become sound, and helps it if it does not. problems are those that needed help.
func (e *episode) heal() (result outcome, problems []string) {
	for result = alone; ; result = byHints {
		var hint string
		left := e.settleUnless(func() bool { hint = e.waitsForUpgrade(); return hint != "" })
		if len(left) == 0 {
			return result, problems
		}
		problems = left
		e.run(nil, commandLimit, "status") // for the story
		if hint == "" {
			break
		}
		mustFail := e.hasHiddenFlaw(upgradeHint.FindStringSubmatch(hint)[1])
		if out, ok := e.follow(hint); ok == mustFail {
			e.complain("failure: the hint %q said: %s", hint, out)
		}
	}
	if e.followHints() && len(e.settle()) == 0 {
		return byHints, problems
	}
	e.cancel(step{})
	for _, h := range e.hosts {
		h.mu.Lock()
		h.stop()
		h.start()
		h.mu.Unlock()
		e.within(40*time.Second, func() bool {
			ok, _, _ := h.APIClient().Health(e.T.Context(), "synced")
			return ok || !h.hasNode
		})
	}
	version := e.nodes[0].runs().version
	if e.flawOf(start{version: version}) != nil {
		version = e.tags["first"]
	}
	if version != "" && !e.allRun(version) {
		e.run(nil, patience, "upgrade --yes --wait --queue 2m "+version)
	}
	e.run(nil, patience, "rollout --wait --queue 2m")
	if len(e.settle()) == 0 {
		return byHand, problems
	}
	return never, problems
}

// cures matches the hints that change something.
var cures = regexp.MustCompile(`^roundtable (rollout|upgrade|maintenance|takeover|handoff|restart|job run|backup restore)\b`)

var confirmed = strings.NewReplacer("restore", "restore --yes --accept-history-loss", "takeover", "takeover --yes",
	"upgrade ", "upgrade --yes ")

// acceptDowntime rolls a configuration out to a relay that no other can cover for.
const acceptDowntime = "roundtable rollout --yes --wait"

var homeFlag = regexp.MustCompile(` --home \S+`)

// hintOf returns an alert's hint in the form that is the same on all hosts.
func hintOf(a wire.Alert) string { return homeFlag.ReplaceAllString(a.Hint, "") }

// waitsForUpgrade returns the hint of a cluster that rightly waits for an upgrade to a sound version, or "". Waiting
// longer would only let the nodes with a flaw crash more often.
func (e *episode) waitsForUpgrade() string {
	view := e.view.Load()
	recovers := func(m wire.Member) bool {
		h := e.hosts[slices.IndexFunc(e.hosts, func(h *host) bool { return h.ID == m.ID })]
		return isUnfit(m) && e.flawOf(h.runs()) == nil
	}
	if e.running.Load() > 0 || len(view.Operations) > 0 || slices.ContainsFunc(view.Members, recovers) {
		return ""
	}
	sound := []string{"genesis", e.tags["first"], e.tags["good"], e.tags["format"]}
	for _, a := range view.Alerts {
		hint := hintOf(a)
		m := upgradeHint.FindStringSubmatch(hint)
		looksSound := m != nil && (slices.Contains(sound, m[1]) || e.hasHiddenFlaw(m[1]))
		if looksSound && e.mayNeed(hint) && !slices.Contains(e.followed, hint) {
			return hint
		}
	}
	return ""
}

// hasHiddenFlaw reports whether a version dies when it produces, and has not produced yet. After a cancel, nothing
// speaks against the hint to finish its upgrade. That must fail, and lead to the hint for the way back.
func (e *episode) hasHiddenFlaw(version string) bool {
	f := e.flawOf(start{version: version})
	return f != nil && e.needsProduction(f) && f.crashes.Load() == 0
}

// followHints runs the commands that status suggests, and reports whether there were any.
func (e *episode) followHints() bool {
	before := len(e.followed)
	if e.history.waitsRightly() {
		e.history.restored.Store(true)
		e.follow(giveUpHistory)
	}
	for _, a := range e.view.Load().Alerts {
		if lost, ok := strings.CutPrefix(a.Hint, "roundtable recover --lost "); ok {
			e.followed = append(e.followed, a.Hint)
			e.recoverOn(e.hosts[slices.IndexFunc(e.hosts, func(h *host) bool { return !strings.Contains(lost, h.ID) })])
			return true
		}
		hint := hintOf(a)
		if strings.Contains(a.Text, "if the cause was elsewhere") && slices.ContainsFunc(e.steps, isFlawedUpgrade) {
			hint = "roundtable rollout --wait" // as the alert's text advises
		}
		if hint == "roundtable rollout" && strings.Contains(a.Text, "roundtable rollout --yes") {
			hint = acceptDowntime
		}
		if cures.MatchString(hint) && !slices.Contains(e.followed[before:], hint) && !e.isRecord(a) {
			e.follow(hint)
		}
	}
	return len(e.followed) > before
}

func isFlawedUpgrade(s step) bool { return s.verb == "upgrade" && s.isFlawed() }

// follow runs the command of a hint. One that changes the version must lead away from a flaw, and for good.
func (e *episode) follow(hint string) (output string, ok bool) {
	e.followed = append(e.followed, hint)
	upgrade := upgradeHint.FindStringSubmatch(hint)
	if upgrade != nil {
		if f := e.flawOf(start{version: upgrade[1]}); f != nil && f.crashes.Load() > 0 {
			e.complain("bad hint: %q names the version that has crashed", hint)
			return "", false
		}
	}
	output, ok = e.run(nil, commandLimit, confirmed.Replace(strings.TrimPrefix(hint, "roundtable ")))
	if ok && upgrade != nil {
		e.withdrawFlaws(func(f *flaw, h *host) bool {
			return f.isVersion() && (upgrade[2] == "" || strings.Contains(upgrade[2], h.ID))
		})
	}
	return output, ok
}

var (
	gossipAddress = regexp.MustCompile(`gossip = (".*")`)
	emptyJoin     = regexp.MustCompile(`join = \[\]`)
)

// recoverOn follows the manual: it stops all members, recovers on one, and lets the others join without their logs.
func (c *cluster) recoverOn(survivor *host) {
	for _, h := range c.hosts {
		h.mu.Lock()
		defer h.mu.Unlock()
	}
	together(c.hosts, (*host).stop)
	config, err := os.ReadFile(filepath.Join(survivor.Home, "config.toml"))
	c.must(err)
	join := fmt.Appendf(nil, "join = [%s]", gossipAddress.FindSubmatch(config)[1])
	var lost []string
	for _, h := range without(c.hosts, slices.Index(c.hosts, survivor)) {
		lost = append(lost, h.ID)
		file := filepath.Join(h.Home, "config.toml")
		config, err := os.ReadFile(file)
		c.must(errors.Join(err, os.WriteFile(file, emptyJoin.ReplaceAll(config, join), 0o600)))
		c.must(os.RemoveAll(filepath.Join(h.Home, "raft")))
	}
	line := fmt.Sprintf("recover --lost %s --confirm-off %[1]s --clock-checked", strings.Join(lost, ","))
	if out, ok := c.run(survivor, commandLimit, line); !ok {
		c.complain("failure: %q said: %s", line, out)
	}
	for _, h := range c.hosts {
		h.start()
	}
}

var numbers = regexp.MustCompile(`\b[\d.]+ ?(ms|s|min)?\b`)

// settle waits until the cluster has been sound for a while. It returns the problems if they have stopped changing.
func (c *cluster) settle() []string { return c.settleUnless(func() bool { return false }) }

// settleUnless is settle that also returns the problems once the cluster has been waiting for the operator for a while.
func (c *cluster) settleUnless(waits func() bool) []string {
	const steady = 4 * time.Second
	began := time.Now()
	seen, changed, unsound, active := map[string]bool{}, began, began, began
	limit := max(patience, 2*c.crashDelay())
	var overdue stall.Period // a wait that only stalls have kept within the limit
	for ; ; time.Sleep(time.Second) {
		problems := c.reportedProblems()
		if len(problems) == 0 {
			problems = c.hiddenProblems()
		}
		switch {
		case len(problems) > 0:
			unsound = time.Now()
		case c.lastBlock.Load() < began.UnixMilli():
			problems = []string{"no block of ours reaches the chain"}
		case time.Since(unsound) > steady:
			box.ErrorIfSlow(c.T, overdue, limit, "the wait for the cluster to heal")
			return nil
		}
		for _, p := range problems {
			if kind := fmt.Sprintf("%.70s", numbers.ReplaceAllString(p, "")); !seen[kind] {
				seen[kind], changed = true, time.Now()
			}
		}
		if !waits() {
			active = time.Now()
		}
		switch waited := box.Since(changed); {
		case len(problems) == 0:
		case box.RanDuring(waited) > limit || time.Since(active) > steady/2:
			return problems
		case waited.To.Sub(waited.From) > limit:
			overdue = waited
		}
	}
}

func isUnfit(m wire.Member) bool {
	canBeFit := m.Role != wire.RoleWitness && m.Role != wire.RoleReader
	return !m.Alive || canBeFit && !m.Fit
}

// reportedProblems returns what any member says is wrong or unfinished.
func (c *cluster) reportedProblems() []string {
	problems := map[string]bool{}
	for _, h := range c.hosts {
		o, err := h.overview()
		if err != nil || len(o.Members) != len(c.hosts) {
			problems[h.ID+" does not answer with all members"] = true
		}
		for _, m := range o.Members {
			if isUnfit(m) {
				problems[fmt.Sprintf("%s is unfit: %s", m.ID, m.Reason)] = true
			}
		}
		for _, a := range slices.DeleteFunc(o.Alerts, c.isRecord) {
			problems[fmt.Sprintf("alert %s: %s", a.Code, a.Text)] = true
		}
		for _, op := range o.Operations {
			problems[fmt.Sprintf("%s at %s: %s", op.Kind, op.Step, op.Message)] = true
		}
	}
	return slices.Sorted(maps.Keys(problems))
}

// editedLines leaves out the max-clients = 0 that a relay gets by default.
var editedLines = regexp.MustCompile(`(?m)^(max-clients|sync-fetch-span) = [1-9]\d*`)

// hiddenProblems compares what the nodes really run with what they should run.
func (c *cluster) hiddenProblems() (problems []string) {
	settings, err := c.hosts[0].APIClient().Settings(c.T.Context())
	if err != nil {
		return []string{err.Error()}
	}
	edits := func(ini string) string {
		return strings.Join(slices.Sorted(slices.Values(editedLines.FindAllString(ini, -1))), ", ")
	}
	first := c.nodes[0].runs().version
	for _, h := range c.nodes {
		s := h.runs()
		if s.version == "" || s.version != first {
			problems = append(problems, fmt.Sprintf("%s runs version %q, and %s runs %q", h.ID, s.version, c.nodes[0].ID, first))
		}
		if f := c.flawOf(s); f != nil {
			problems = append(problems, fmt.Sprintf("%s runs the flaw of %q", h.ID, f.step.text))
		}
		if got, want := edits(s.ini), edits(h.edit.Load().(string)+settings.Overlay); got != want {
			problems = append(problems, fmt.Sprintf("%s runs with %q, want %q", h.ID, got, want))
		}
	}
	if len(settings.Waiting) > 0 {
		problems = append(problems, fmt.Sprint("a rollout is outstanding on ", settings.Waiting))
	}
	return problems
}
