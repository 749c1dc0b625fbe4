package fsm

import (
	"errors"
	"testing"
)

func TestACrashRulesOutSuccess(t *testing.T) {
	s := play(t, must(t, withVersions(t), rollout(func(r *Roll) { r.Members, r.Configs = []string{"b"}, map[string]string{"b": "c2"} })),
		"restart b")
	if _, r := s.Apply(parseScriptLine(t, s, "crash b")); !errors.Is(r.Err, ErrStep) {
		t.Errorf("the crash of an unfinished member: got %v, want %v", r.Err, ErrStep)
	}
	s = play(t, s, "ok b", "crash b")
	if _, r := s.Apply(parseScriptLine(t, s, "done")); !errors.Is(r.Err, ErrStep) {
		t.Errorf("done after a crash: got %v, want %v", r.Err, ErrStep)
	}
}

func TestAllNodesLeaveAConfigurationThatCrashed(t *testing.T) {
	s := playRollout(t, withVersions(t), "restart b, ok b, restart c, crash b, ok c, undo b ! x, ok b, failed")
	for id, want := range map[string]Home{"a": {}, "b": {Config: "c1", RefusedConfig: "c2"}, "c": {Config: "c1", RefusedConfig: "c2"}} {
		if got := s.Homes[id]; got.Config != want.Config || got.RefusedConfig != want.RefusedConfig {
			t.Errorf("%s: got configuration %q and refused %q, want %q and %q", id, got.Config, got.RefusedConfig, want.Config, want.RefusedConfig)
		}
	}
}

func TestNoRollbackLeadsToAVersionThatCrashed(t *testing.T) {
	for fault, want := range map[string]string{"crash b": "v1.0.0", "cancel": "v2.0.0"} {
		s := play(t, must(t, withVersions(t), upgrade()), "stage a b c", "ok a", "ok b", "ok c", "switch b", "ok b", "switch c", "ok c", fault)
		if fault != "cancel" {
			s = play(t, s, "failed")
			if got := s.Homes["b"].Tag; got != "v1.0.0" {
				t.Errorf("the member that crashed: got version %q, want v1.0.0", got)
			}
		}
		back := upgrade(func(u *Upgrade) { u.Tag = "v1.0.0" })
		back.Roll.Members = []string{"c"}
		s = must(t, s, PutHome{"c", NodeReport{Tag: "v2.0.0", Config: "c1"}}, back)
		s = play(t, s, "stage c", "ok c", "switch c")
		s = play(t, must(t, s, PutHome{"c", NodeReport{Tag: "v1.0.0", Config: "c1"}}), "bad c its state is dirty", "failed")
		if got := s.Homes["c"].Tag; got != want {
			t.Errorf("after %q, and a way back that failed: got version %q, want %q", fault, got, want)
		}
	}
}

func TestAnUpgradeBeyondAVersionThatCrashedIsRolledBack(t *testing.T) {
	s := play(t, must(t, withVersions(t), upgrade()),
		"stage a b c", "ok a", "ok b", "ok c", "switch b", "ok b", "switch c", "ok c", "crash b", "failed")
	next := upgrade(func(u *Upgrade) { u.Tag = "v3.0.0" })
	next.Roll.Members = []string{"c"}
	s = play(t, must(t, s, PutHome{"c", NodeReport{Tag: "v2.0.0", Config: "c1"}}, next), "stage c", "ok c", "switch c")
	s = play(t, must(t, s, PutHome{"c", NodeReport{Tag: "v3.0.0", Config: "c1"}}), "bad c it cannot start", "failed")
	if got := s.Homes["c"].Tag; got != "v2.0.0" {
		t.Errorf("got version %q, want v2.0.0", got)
	}
}

func TestACrashAfterTheEndRefusesTheConfiguration(t *testing.T) {
	s := overlayRead(must(t, withVersions(t), PatchCluster{Overlay: ptr("max-clients = 7")}))
	s = must(t, s, PutHome{"a", NodeReport{Tag: "v1.0.0", Config: "c1", OfferedConfig: "c2", OverlayRevision: s.Cluster.OverlayRevision}})
	s = playRollout(t, s, "restart b, ok b, restart c, ok c, cancel, crash b")
	for _, id := range []string{"b", "c"} {
		if got := s.Homes[id]; got.Config != "c1" || got.RefusedConfig != "c2" {
			t.Errorf("%s: got configuration %q and refused %q, want c1 and c2", id, got.Config, got.RefusedConfig)
		}
	}
	if o := newest(t, s); s.Cluster.Overlay != "" || o.Roll.Discarded != s.Cluster.OverlayRevision || o.Outcome != Canceled {
		t.Errorf("got overlay %q and the rollout %+v, want it discarded by a canceled rollout", s.Cluster.Overlay, o.Roll)
	}
}

func TestARestartedManagerDoesNotEraseTheWayBack(t *testing.T) {
	s := play(t, must(t, withVersions(t), upgrade()), "stage a b c", "ok a", "ok b", "ok c")
	s = play(t, must(t, s, PutHome{"b", NodeReport{Config: "c1"}}), "switch b", "ok b", "crash b", "undo b ! x")
	if got := s.Homes["b"].Tag; got != "v1.0.0" {
		t.Errorf("got version %q, want v1.0.0", got)
	}
}
