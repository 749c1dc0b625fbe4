package node_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/node"
	"roundtable/test/noderig"
)

// TestLastVotes reads what nodeos has recorded of each key, also in a file of a newer nodeos, and refuses a damaged one.
func TestLastVotes(t *testing.T) {
	l := node.Layout{Finalizers: t.TempDir()}
	a, b, c, never := noderig.BLSKey("a"), noderig.BLSKey("b"), noderig.BLSKey("c"), noderig.BLSKey("n")
	check := func(what string, want map[string]chain.Slot) {
		t.Helper()
		if got, err := l.LastVotes([]string{a, b, never, "PUB_BLS_x"}, true); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", what, got, err, want)
		}
	}
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(l.SafetyFile(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check("no file", nil)
	good := noderig.SafetyFile(map[string]chain.Slot{a: 1700000000, b: 1700000001, c: 5, never: 0})
	write(good)
	check("three that voted", map[string]chain.Slot{a: 1700000000, b: 1700000001})

	newer := []byte(good)
	newer[8] = 2
	write(string(newer))
	at := time.UnixMilli(chain.Slot(1700000009).UnixMilli())
	if err := os.Chtimes(l.SafetyFile(), at, at); err != nil {
		t.Fatal(err)
	}
	check("a newer nodeos'", map[string]chain.Slot{a: 1700000009, b: 1700000009, never: 1700000009})

	for what, text := range map[string]string{"empty": "", "cut off": good[:len(good)-1], "one bit": good[:100] + "x" + good[101:], "another file": good[1:]} {
		write(text)
		if got, err := l.LastVotes([]string{a}, false); !errors.Is(err, node.ErrSafetyFile) {
			t.Errorf("%s: %v, %v", what, got, err)
		}
	}
	l.Finalizers = filepath.Join(l.SafetyFile(), "x")
	if _, err := l.LastVotes([]string{a}, false); err == nil || errors.Is(err, node.ErrSafetyFile) {
		t.Errorf("a folder that cannot be read: %v", err)
	}
}
