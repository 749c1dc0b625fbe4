package main

import (
	"net"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/node/attach/running"
)

func TestInitBesideARunningNodeos(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	taken, free := l.Addr().String(), "127.0.0.1:0"
	for name, tc := range map[string]struct {
		p2p            string
		start, managed bool
		refused, noted bool
	}{
		"on its port":            {p2p: taken, start: true, refused: true},
		"on other ports":         {p2p: free, start: true, noted: true},
		"of another instance":    {p2p: free, start: true, managed: true},
		"only a home, same port": {p2p: taken, noted: true},
		"only a home":            {p2p: free},
	} {
		var notes strings.Builder
		o := setup.Options{Home: t.TempDir(), Join: "-", HTTP: free, P2P: tc.p2p}
		err := adviseAttach(t.Context(), machine{stderr: &notes}, o, []running.Node{{Managed: tc.managed}}, tc.start)
		if (err != nil) != tc.refused || strings.Contains(notes.String(), "roundtable attach --join -") != tc.noted {
			t.Errorf("%s: got %v and %q, want a refusal: %t, a note: %t", name, err, &notes, tc.refused, tc.noted)
		}
	}
}

func TestAttachSaysHowToUndoAnInit(t *testing.T) {
	code, _, errs := command("attach", "--join", "-", "--dry-run", "--home", newPatient(t).home)
	if code != exit.Failed || !strings.Contains(errs, "new invitation") || strings.Contains(errs, "roundtable run") {
		t.Errorf("got exit code %d and %q, want 1 and the way to a new invitation", code, errs)
	}
}
