package node

import (
	"encoding/json"
	"slices"
	"testing"
)

// TestLeapLogging: whatever the operator asks for, the gate gets the default logger's lines, and no other logger's.
func TestLeapLogging(t *testing.T) {
	for _, addition := range []string{"", `{"loggers": [{"name": "default", "level": "error", "enabled": false}]}`} {
		var c loggingConfig
		if err := json.Unmarshal(must[[]byte](t)(BuildLeapLogging([]byte(addition))), &c); err != nil {
			t.Fatal(err)
		}
		var onStdout []string
		for _, l := range c.Loggers {
			if slices.Contains(l.Appenders, "stdout") && slices.Contains(l.Appenders, "stderr") && *l.Enabled {
				onStdout = append(onStdout, l.Name+" "+l.Level)
			} else if !slices.Equal(l.Appenders, []string{"stderr"}) {
				t.Errorf("%s writes to %v", l.Name, l.Appenders)
			}
		}
		if want := []string{"default info", "producer_plugin debug"}; !slices.Equal(onStdout, want) {
			t.Errorf("with %q both streams have %q, want %q", addition, onStdout, want)
		}
	}
}
