package api

import (
	"strings"
	"testing"

	"roundtable/cluster/health"
)

// TestKeptAlert: the alert names the data and lasts as long as the member reports it.
func TestKeptAlert(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	kept := health.Kept{Folders: 1, Dir: "/data/aside/20260101T000000Z-7", What: "state history", MiB: 900}
	w.peer("b", func(p *health.Peer) { p.Report.Watch.Kept = kept })
	s := w.server(t)
	a := oneOf(t, s, dataKept, "b")
	if a.Severity != Warning || !strings.Contains(a.Text, "state history") || !strings.Contains(a.Text, "900 MiB in "+kept.Dir) {
		t.Errorf("%+v", a)
	}
	w.peer("b", func(p *health.Peer) { p.Report.Watch.Kept = health.Kept{} })
	if list := s.Alerts(); len(list) != 0 {
		t.Errorf("after its removal: %+v", list)
	}
}
