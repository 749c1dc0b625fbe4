package manager

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"roundtable/cluster/control"
	"roundtable/durable"
)

// settingsFile holds this member's settings as configured at the last start, so that the next start can tell a
// configuration change from an operator's change to the cluster's state.
const settingsFile = "configured.json"

// lastSettings reads settingsFile. It returns nil if the file is missing or unreadable; the configuration then takes
// precedence.
func lastSettings(home string, log *slog.Logger) *control.Settings {
	b, err := os.ReadFile(filepath.Join(home, settingsFile))
	var s control.Settings
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			log.Warn("cannot read the settings of the last start: the configuration overrides any later changes by an operator", "file", settingsFile, "err", err)
		}
		return nil
	}
	return &s
}

func saveSettings(home string, s control.Settings) error {
	b, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("manager: %s: %w", settingsFile, err)
	}
	return durable.Write(filepath.Join(home, settingsFile), append(b, '\n'))
}
