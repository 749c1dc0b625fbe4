package spec

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEventsAreThoseOfTheState fails when package fsm gains a kind of event that `on` would refuse.
func TestEventsAreThoseOfTheState(t *testing.T) {
	files, err := filepath.Glob("../../fsm/*.go")
	if err != nil {
		t.Fatal(err)
	}
	written, found := regexp.MustCompile(`(?:\.addHistory\(e, |Kind: |\.event\()"([a-z]+\.[a-z_]+)"`), 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range written.FindAllStringSubmatch(string(source), -1) {
			if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(m[1], "job.") {
				continue
			}
			if found++; !slices.Contains(events, m[1]) {
				t.Errorf("%s writes %s, which is not in events", file, m[1])
			}
		}
	}
	if found < 30 {
		t.Errorf("only %d kinds were found", found)
	}
}
