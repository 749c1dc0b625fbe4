package hint

import (
	"strings"
	"testing"
)

func TestEditCommandsFindsEachCommand(t *testing.T) {
	for _, want := range []string{ // @ marks the end of each command
		"roundtable home export@ | ssh b roundtable home import@",
		"it is down; run roundtable maintenance off@, or: roundtable handoff@",
		"run roundtable maintenance on@ and roundtable reload@ there",
		"see roundtable status@ on the other host, then run roundtable rollout --wait@ again.",
		"start it with roundtable backup restore --snapshot FILE|URL@",
		"b still runs roundtable v2",
		"the user must run roundtable in that folder",
	} {
		text := strings.ReplaceAll(want, "@", "")
		if got := EditCommands(text, func(args string) string { return args + "@" }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
