package main

import (
	"strings"
	"testing"

	"roundtable/cmd/roundtable/internal/setup"
	"roundtable/internal/lib/hint"
)

func TestInitHidesASnapshotURLThatLacksItsScheme(t *testing.T) {
	const source = "user:hunter2@host/snapshot.bin"
	opts := setup.Options{NoProducer: true, Start: setup.StartOptions{Template: "-", Snapshot: source}}
	_, flagErr := interview{home: t.TempDir()}.askInputs(&opts)
	for name, err := range map[string]error{"flag": flagErr, "answer": checkSnapshot(source)} {
		if err == nil || strings.Contains(hint.Text(err), "hunter2") || !strings.Contains(hint.Of(err), "https://") {
			t.Errorf("%s: got %v, want an error that suggests https:// and has no password", name, err)
		}
	}
}
