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
	if problems = e.settle(); len(problems) == 0 {
		return alone, nil
	}
	e.run(nil, commandLimit, "status") // for the story
	if e.followHints() && len(e.settle()) == 0 {
		return byHints, problems
	}
	e.cancel(step{})
	for _, h := range e.hosts {
		h.mu.Lock()
		h.stop()
		h.start()
		h.mu.Unlock()
		within(40*time.Second, func() bool {
			ok, _, _ := h.APIClient().Health(e.T.Context(), "synced")
			return ok || !h.hasNode
		})
	}
	if version, _ := e.nodes[0].runs(); version != "" && !e.allRun(version) {
		e.run(nil, patience, "upgrade --yes --wait --queue 2m "+version)
	}
	e.run(nil, patience, "rollout --wait --queue 2m")
	if len(e.settle()) == 0 {
		return byHand, problems
	}
	return never, problems
}

// cures matches the hints that change something.
var cures = regexp.MustCompile(`^roundtable ((rollout|upgrade|maintenance|takeover|handoff|restart|job run|backup restore)\b.*)`)

var confirmed = strings.NewReplacer("restore", "restore --yes", "takeover", "takeover --yes")

// followHints runs the commands that status suggests, and reports whether there were any.
func (c *cluster) followHints() bool {
	done := map[string]bool{}
	for _, a := range c.view.Load().Alerts {
		if lost, ok := strings.CutPrefix(a.Hint, "roundtable recover --lost "); ok {
			c.recoverOn(c.hosts[slices.IndexFunc(c.hosts, func(h *host) bool { return !strings.Contains(lost, h.ID) })])
			return true
		}
		if m := cures.FindStringSubmatch(a.Hint); m != nil && !done[m[1]] && !c.isRecord(a) {
			done[m[1]] = true
			c.run(nil, commandLimit, confirmed.Replace(m[1]))
		}
	}
	return len(done) > 0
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

// isRecord reports whether an alert tells of the past, and so rightly outlasts an episode.
func (c *cluster) isRecord(a wire.Alert) bool {
	switch a.Code {
	case wire.AlertBackupFailed, wire.AlertSlotsMissed, wire.AlertLeaderFlapping, wire.AlertJobEventsDropped, "crash_loop":
		return true
	case "snapshot_old": // the member that votes relies on backups
		return a.Severity == wire.Info && c.shape.has(noFinalizer)
	case "alarm.diverged":
		return c.mayHaveDiverged
	case wire.AlertConfigurationFailed:
		return a.Subject == "overlay" && c.badFile
	case wire.AlertJobStuck, wire.AlertJobInDoubt: // left to checkTransfers
		return c.asksToSettle(a)
	case wire.AlertDataSetAside: // the block log that an operator has replaced may be the only copy
		return slices.ContainsFunc(c.nodes, func(h *host) bool { return h.ID == a.Member && h.restored.Load() })
	}
	return false
}

var numbers = regexp.MustCompile(`\b[\d.]+ ?(ms|s|min)?\b`)

// settle waits until the cluster has been sound for a while. It returns the problems if they have stopped changing.
func (c *cluster) settle() []string {
	const steady = 4 * time.Second
	began := time.Now()
	seen, changed, unsound := map[string]bool{}, began, began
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
			return nil
		}
		for _, p := range problems {
			if kind := fmt.Sprintf("%.70s", numbers.ReplaceAllString(p, "")); !seen[kind] {
				seen[kind], changed = true, time.Now()
			}
		}
		if len(problems) > 0 && box.Ran(changed) > patience {
			return problems
		}
	}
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
			canBeFit := m.Role != wire.RoleWitness && m.Role != wire.RoleReader
			if !m.Alive || canBeFit && !m.Fit {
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

var editedLines = regexp.MustCompile(`(?m)^(max-clients|sync-fetch-span) = \d+`)

// hiddenProblems compares what the nodes really run with what they should run.
func (c *cluster) hiddenProblems() (problems []string) {
	settings, err := c.hosts[0].APIClient().Settings(c.T.Context())
	if err != nil {
		return []string{err.Error()}
	}
	edits := func(ini string) string {
		return strings.Join(slices.Sorted(slices.Values(editedLines.FindAllString(ini, -1))), ", ")
	}
	first, _ := c.nodes[0].runs()
	for _, h := range c.nodes {
		version, ini := h.runs()
		if version == "" || version != first {
			problems = append(problems, fmt.Sprintf("%s runs version %q, and %s runs %q", h.ID, version, c.nodes[0].ID, first))
		}
		if got, want := edits(ini), edits(h.edit.Load().(string)+settings.Overlay); got != want {
			problems = append(problems, fmt.Sprintf("%s runs with %q, want %q", h.ID, got, want))
		}
	}
	if len(settings.Waiting) > 0 {
		problems = append(problems, fmt.Sprint("a rollout is outstanding on ", settings.Waiting))
	}
	return problems
}
