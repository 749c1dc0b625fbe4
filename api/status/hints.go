package status

import (
	"slices"
	"strings"

	"roundtable/cluster/serving"
)

// Operators often paste a hint without reading the text next to it, so a displayed hint must never double-sign a slot,
// lose data or stop production. These checks are here rather than in the rules, so that they apply to every alert.

const (
	hintTakeover = "roundtable takeover"
	hintLease    = "roundtable lease" // its output says what to do before a takeover
)

// gateOpeningCommands lists the commands that can let a member start signing.
var gateOpeningCommands = []string{
	hintTakeover, "roundtable handoff", "roundtable reload", "roundtable maintenance off",
}

// makeHintsSafe replaces hints that are currently dangerous.
func (s *Snapshot) makeHintsSafe(alerts *Alerts) {
	for _, d := range alerts.drafts {
		startsWith := func(command string) bool { return strings.HasPrefix(d.alert.Hint, command) }
		switch {
		case slices.ContainsFunc(gateOpeningCommands, startsWith) && s.sawDoubleSigning():
			d.Hint("roundtable history --kind alarm").onHost = false
		case startsWith(hintTakeover) && s.otherNode().Seen:
			d.Hint(hintLease)
		case strings.Contains(d.alert.Hint, " --yes") && s.hasIrreplaceableNode(): // --yes would accept that node's downtime
			d.alert.Hint = strings.ReplaceAll(d.alert.Hint, " --yes", "")
		}
	}
}

// hasIrreplaceableNode reports whether a node is the only one, or is a relay with a unique capability.
func (s *Snapshot) hasIrreplaceableNode() bool {
	unique := func(id string) bool { return serving.Unique(s.State, s.Peers, id) != "" }
	return s.State.OnlyNode() != "" || slices.ContainsFunc(s.State.MemberIDs(), unique)
}
