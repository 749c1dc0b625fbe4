package status

import (
	"slices"
	"strings"

	"roundtable/internal/feature/serving"
)

// A hint gets pasted, often without a look at the text beside it. So in the state in which it is shown, it must not be
// able to sign a slot twice, lose data or stop production. The states that forbid a command are here rather than in the
// rules, so that they hold for every alert.

const (
	hintTakeover = "roundtable takeover"
	hintLease    = "roundtable lease" // says what to do before a takeover
)

// opensAGate has the commands after which a member may sign that could not before.
var opensAGate = []string{hintTakeover, "roundtable handoff", "roundtable reload", "roundtable maintenance off"}

// makeHintsSafe replaces the hints that could do harm now.
func (s *Snapshot) makeHintsSafe(alerts *Alerts) {
	for _, d := range alerts.drafts {
		begins := func(command string) bool { return strings.HasPrefix(d.alert.Hint, command) }
		switch {
		case slices.ContainsFunc(opensAGate, begins) && s.sawDoubled():
			d.Hint("roundtable history --kind alarm").onHost = false
		case begins(hintTakeover) && s.otherNode().Seen:
			d.Hint(hintLease)
		case strings.Contains(d.alert.Hint, " --yes") && s.hasNodeWithoutCover(): // --yes would accept its downtime
			d.alert.Hint = strings.ReplaceAll(d.alert.Hint, " --yes", "")
		}
	}
}

// hasNodeWithoutCover reports whether there is a node that no other could ever stand in for.
func (s *Snapshot) hasNodeWithoutCover() bool {
	unique := func(id string) bool { return serving.Unique(s.State, s.Peers, id) != "" }
	return s.State.OnlyNode() != "" || slices.ContainsFunc(s.State.MemberIDs(), unique)
}
