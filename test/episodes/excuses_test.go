package episodes

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/test/box"
)

const (
	alertCrashLoop = "crash_loop"
	loopCrashes    = 3 // so many raise it
)

// mayCause reports whether a step can lead to one of the alerts that tell of the past.
func (s step) mayCause(code string) bool {
	const slots, elections, firings, backups = wire.AlertSlotsMissed, wire.AlertLeaderFlapping, wire.AlertJobEventsDropped,
		wire.AlertBackupFailed
	var codes []string
	switch {
	case s.isHostFault(), s.verb == "reload", s.verb == "recover":
		codes = []string{slots, elections, firings, backups}
	case slices.Contains(s.args, "--hard-fork"):
		codes = []string{slots, firings}
	case s.verb == "idle":
		codes = []string{firings}
	case s.verb == "handoff", s.verb == "takeover":
		codes = []string{slots, backups}
	case s.verb == "leader":
		codes = []string{elections}
	case s.isFlawed(): // a node may crash as the holder, and no block becomes final while the one that votes is down
		codes = []string{slots, firings, backups}
	case s.verb == "away", s.verb == "cancel", s.verb == "maintenance", s.isBroken():
		codes = []string{backups}
	}
	return slices.Contains(codes, code)
}

func (list steps) mayCause(code string) bool {
	if code == wire.AlertBackupFailed && !list.has("backup") {
		return false
	}
	return slices.ContainsFunc(list, func(s step) bool { return s.mayCause(code) })
}

// countCrashes counts the processes that a fault is about to end. A power loss is one crash of each.
func (h *host) countCrashes(s step) {
	var node, manager bool
	switch s.verb {
	case "kill":
		node, manager = s.args[0] != "manager", s.args[0] != "node"
	case "power", "lose", "back", "full":
		node, manager = true, true
	case "unplug":
		node = true
	}
	if node && h.node() != 0 {
		h.nodeCrashes.Add(1)
		h.cluster.tally.Load().addEnd(h)
	}
	if manager {
		h.managerCrashes.Add(1)
	}
}

// crashesOf returns how often the episodes have crashed the "node" or the "manager" of the host.
func (h *host) crashesOf(process string) int {
	if process == "manager" {
		return int(h.managerCrashes.Load())
	}
	return int(h.nodeCrashes.Load()) + len(h.startsWith(h.cluster.tags["dies"], time.Time{}))
}

// isRecord reports whether an alert tells of something that this cluster's episodes did, and so rightly outlasts them.
func (c *cluster) isRecord(a wire.Alert) bool {
	about := func(is func(*host) bool) bool {
		return slices.ContainsFunc(c.hosts, func(h *host) bool { return h.ID == a.Member && is(h) })
	}
	caused := func() bool {
		return slices.ContainsFunc(c.played, func(list steps) bool { return list.mayCause(a.Code) })
	}
	switch a.Code {
	case wire.AlertSlotsMissed, wire.AlertLeaderFlapping, wire.AlertJobEventsDropped:
		return caused() || c.weakened || c.isNoise(a)
	case wire.AlertBackupFailed:
		return caused()
	case alertCrashLoop:
		return about(func(h *host) bool { return h.crashesOf(a.Subject) >= loopCrashes })
	case "snapshot_old": // the member that votes relies on backups
		return a.Severity == wire.Info && c.shape.has(noFinalizer)
	case "cannot_recover": // until the setup has made the first backup
		return c.ready.IsZero() && (c.shape.has(noFinalizer) || c.shape.has(noSnapshots))
	case "alarm.diverged":
		return c.mayHaveDiverged
	case wire.AlertConfigurationFailed:
		return a.Subject == "overlay" && (c.mayHaveDiscarded || c.mayDiscardOverlay())
	case wire.AlertJobStuck, wire.AlertJobInDoubt: // left to checkTransfers
		return c.asksToSettle(a)
	case wire.AlertDataSetAside: // the block log that an operator has replaced may be the only copy
		return about(func(h *host) bool { return h.restored.Load() })
	}
	return false
}

// isNoise reports whether an alert began while the cluster was set up, or with a stall of the machine.
func (c *cluster) isNoise(a wire.Alert) bool {
	const window = 6 * time.Second // the alert for a missed slot gives the start of its window
	since, err := time.Parse(time.RFC3339, a.Since)
	c.must(err)
	event := box.Since(since)
	event.To = since.Add(window)
	what := "the alert " + a.Code + " since " + a.Since
	if _, counted := c.excusedAlerts.Load(what); counted || c.ready.IsZero() || since.Before(c.ready) {
		return true
	}
	if !box.Excuse(c.T, event, what) {
		return false
	}
	c.excusedAlerts.Store(what, true)
	return true
}

// mayDiscardOverlay reports whether the present episode has given the cluster a reason to blame an overlay.
func (c *cluster) mayDiscardOverlay() bool {
	if len(c.played) == 0 {
		return false
	}
	list := c.played[len(c.played)-1]
	return list.badFile() || list.has("overlay") &&
		(slices.ContainsFunc(list, step.isFlawed) || c.tally.Load().looksLikeABadConfiguration())
}

var upgradeHint = regexp.MustCompile(`^roundtable upgrade (\S+)(?: --members (\S+))?(?: --yes)? --wait$`)

// mayNeed reports whether the manual lets the cluster wait for a hinted command after this episode's steps.
func (e *episode) mayNeed(hint string) bool {
	flawed := slices.ContainsFunc(e.steps, step.isFlawed)
	good := func(s step) bool { return s.changesConfiguration() && !s.isFlawed() }
	switch {
	case e.steps.badFile(), e.canceled.Load(), e.mayHaveLostHistory(), hint == giveUpHistory:
		return true
	case upgradeHint.MatchString(hint): // nothing resumes an upgrade, whatever has ended it
		return e.steps.has("upgrade") && (flawed || slices.ContainsFunc(e.steps, step.isHostFault))
	case hint == acceptDowntime:
		return e.shape.has(noProducer) && e.shape.has(withHistory) && slices.ContainsFunc(e.steps, good)
	case strings.HasPrefix(hint, "roundtable rollout"):
		return slices.ContainsFunc(e.steps, good) && (flawed || e.tally.Load().looksLikeABadConfiguration())
	}
	return false
}
