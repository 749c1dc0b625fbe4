package fsm

import (
	"strings"
	"testing"
)

// playRollout plays a rollout that needs evidence. The fault of a line "bad MEMBER FAULT" is also its cause.
func playRollout(t *testing.T, s *State, script string) *State {
	t.Helper()
	start := rollout(func(r *Roll) { r.RefuseOnlyIfAtFault = true })
	s = must(t, s, start)
	for line := range strings.SplitSeq(script, ", ") {
		command := parseScriptLine(t, s, line).Command
		if report, ok := command.(ReportOperation); ok {
			report.Cause = Cause(report.Fault)
			command = report
		}
		s = must(t, s, command)
	}
	return s
}

func TestAConfigurationIsRefusedOnlyOnEvidence(t *testing.T) {
	const (
		cured    = "restart b, bad b slow, undo b ! x, ok b, failed"
		notCured = "restart b, bad b slow, undo b ! x, bad b slow, failed"
		givenUp  = "restart b, bad b given_up, undo b ! x, ok b, failed"
	)
	for name, c := range map[string]struct {
		rollouts []string
		want     bool
	}{
		"nodeos rejects it":                 {[]string{"restart b, bad b rejected, undo b ! x, ok b, failed"}, true},
		"nodeos rejects the old one too":    {[]string{"restart b, bad b rejected, undo b ! x, bad b rejected, failed"}, false},
		"nodeos crashes with it":            {[]string{"restart b, bad b crashed, undo b ! x, bad b damaged, failed"}, true},
		"and with the old one too":          {[]string{"restart b, bad b crashed, undo b ! x, bad b crashed, failed"}, false},
		"it crashes later":                  {[]string{"restart b, ok b, crash b, undo b ! x, ok b, failed"}, true},
		"and its member is gone":            {[]string{"restart b, ok b, crash b, failed"}, true},
		"one unclear failure":               {[]string{cured}, false},
		"two that the rollback cures":       {[]string{cured, cured}, true},
		"two that the rollback cannot cure": {[]string{notCured, notCured}, false},
		"a member that is silent twice":     {[]string{givenUp, givenUp}, false},
	} {
		s := overlayRead(must(t, withVersions(t), PatchCluster{Overlay: ptr("max-clients = 7")}))
		for _, script := range c.rollouts {
			s = playRollout(t, s, script)
		}
		if refused, discarded := s.Homes["b"].RefusedConfig != "", s.Cluster.Overlay == ""; refused != c.want || discarded != c.want {
			t.Errorf("%s: got refused %t and overlay discarded %t, want both %t", name, refused, discarded, c.want)
		}
	}
}

func TestAnOverlayOnAllNodesIsProvenWithoutAWholeRollout(t *testing.T) {
	s := overlayRead(must(t, withVersions(t), PatchCluster{Overlay: ptr("max-clients = 7")}))
	runs := NodeReport{Tag: "v1.0.0", Config: "c1", OfferedConfig: "c2", OverlayRevision: s.Cluster.OverlayRevision}
	s = playRollout(t, must(t, s, PutHome{"a", runs}), "restart b, ok b, failed")
	if s.Cluster.PreviousOverlay == nil {
		t.Fatal("got a proven overlay, want it unproven while a lacks it")
	}
	runs.Config, runs.OfferedConfig = "c2", ""
	if s = must(t, s, PutHome{"a", runs}, PutHome{"b", runs}, PutHome{"c", runs}); s.Cluster.PreviousOverlay != nil {
		t.Errorf("got the way back to %q, want none", *s.Cluster.PreviousOverlay)
	}
}

func TestAnOverlayIsProvenOnceTheLastNodeWithoutItIsRemoved(t *testing.T) {
	const since = confirmOnRemovalSince
	old := overlayRead(must(t, withVersions(t), PatchCluster{Overlay: ptr("max-clients = 7")}))
	behind := NodeReport{Tag: "v1.0.0", Config: "c1", OfferedConfig: "c2", OverlayRevision: old.Cluster.OverlayRevision}
	old = playRollout(t, must(t, old, PutHome{"c", behind}), "restart b, ok b, failed")
	runs := NodeReport{Tag: "v1.0.0", Config: "c2", OverlayRevision: old.Cluster.OverlayRevision}
	old = must(t, old, PutHome{"a", runs}, PutHome{"b", runs})
	for version, want := range map[uint32]bool{since: true, since - 1: false} {
		s := must(t, heldAt(version, old), RemoveMember{ID: "c", Ban: true})
		if proven := s.Cluster.PreviousOverlay == nil; proven != want {
			t.Errorf("entry version %d: got proven %t, want %t", version, proven, want)
		}
	}
}
