package main

import (
	"strings"
	"testing"

	"roundtable/fsm"
)

func TestALongOverlayIsNotCut(t *testing.T) {
	const line = "p2p-peer-address = peer.example.net:9876"
	lines := fsm.MaxOverlay / len(line)
	got, err := readOverlay("-", strings.NewReader(strings.Repeat(line+"\r\n", lines)))
	if want := strings.Repeat(line+"\n", lines); got != want || err != nil {
		t.Errorf("got %d bytes and the error %v, want all %d", len(got), err, len(want))
	}
}
