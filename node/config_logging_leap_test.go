package node

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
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

func TestAnUnansweredVersionIsAnError(t *testing.T) {
	for _, c := range []struct {
		name, script      string
		leap5, unanswered bool
	}{
		{name: "Leap", script: "echo v5.0.3", leap5: true},
		{name: "Spring", script: "echo v1.2.2"},
		{name: "a build without a version", script: "echo unknown"},
		{name: "a wrapper that refuses the flags", script: "exit 2"},
		{name: "one failure", script: `[ "$1" = --version ] && echo v5.0.3`, leap5: true},
		{name: "killed for lack of memory", script: "kill -9 $$", unanswered: true},
		{name: "killed below a wrapper", script: "exit 137", unanswered: true},
		{name: "too slow", script: "exec sleep 60", unanswered: true},
	} {
		path := filepath.Join(t.TempDir(), "nodeos")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+c.script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		limit := time.Minute
		if c.name == "too slow" {
			limit = 100 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		leap5, err := DetectLeap5(ctx, Program{Path: path})
		cancel()
		if leap5 != c.leap5 || (err != nil) != c.unanswered {
			t.Errorf("%s: got %t and error %v, want %t and an error: %t", c.name, leap5, err, c.leap5, c.unanswered)
		}
	}
}
