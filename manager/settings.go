package manager

import (
	"log/slog"
	"path/filepath"

	"roundtable/cluster/control"
	"roundtable/internal/durable"
)

// settingsFile holds this member's settings as configured at the last start, so that the next start can tell a
// configuration change from an operator's change to the cluster's state.
const settingsFile = "configured.json"

// lastSettings reads settingsFile. It returns nil if the file is missing or unreadable; the configuration then takes
// precedence.
func lastSettings(home string, log *slog.Logger) *control.Settings {
	s, found, err := durable.Load[control.Settings](filepath.Join(home, settingsFile))
	if err != nil {
		log.Warn("cannot read the settings of the last start: the configuration overrides any later changes by an operator",
			"file", settingsFile, "err", err)
	}
	if !found {
		return nil
	}
	return &s
}

func saveSettings(home string, s control.Settings) error {
	return durable.Save(filepath.Join(home, settingsFile), s)
}
