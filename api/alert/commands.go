package alert

import (
	"strings"

	"roundtable/api/wire"
)

// MapCommands returns an alert with change applied to its commands. Its sentences stay as they are: they may quote a
// job or a server, whose words must not come to look like our advice.
func MapCommands(a wire.Alert, change func(command string) string) wire.Alert {
	a.Hint = change(a.Hint)
	if before, after, ok := strings.CutLast(a.Text, a.Command); ok && a.Command != "" {
		a.Command = change(a.Command)
		a.Text = before + a.Command + after
	}
	return a
}
