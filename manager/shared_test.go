package manager

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/cluster/sharedconf"
	"roundtable/fsm"
	"roundtable/jobs/spec"
	"roundtable/test/kit"
)

func TestKeepRulesApplyOnlyWhenAgreed(t *testing.T) {
	peer := func(alive bool, repository, rules string) health.Peer {
		summary := new(sharedconf.Summary)
		summary.AddRules(repository, sharedconf.Hash(rules))
		return health.Peer{Alive: alive, Report: health.Report{Reach: &health.Connectivity{Settings: summary}}}
	}
	agrees := peer(true, "main", "ours")
	for name, c := range map[string]struct {
		others []health.Peer
		want   bool
	}{
		"alone":                       {nil, true},
		"one differs":                 {[]health.Peer{agrees, peer(true, "main", "theirs")}, false},
		"one differed before it died": {[]health.Peer{agrees, peer(false, "main", "theirs")}, false},
		"another repository":          {[]health.Peer{peer(true, "other", "theirs")}, true},
		"one is starting":             {[]health.Peer{agrees, {Alive: true}}, false},
		"nobody was heard":            {[]health.Peer{{}}, false},
		"one confirms":                {[]health.Peer{{}, agrees}, true},
	} {
		if got := rulesAgree("main", sharedconf.Hash("ours"), c.others); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestCredentialsAreTriedWhileTheyDiffer(t *testing.T) {
	old, fresh, now := sharedconf.Hash("old"), sharedconf.Hash("new"), time.Now()
	var probe credentialProbe
	for _, step := range []struct {
		name             string
		own, other, want sharedconf.Digest
		refused          bool
		err              error
	}{
		{"equal, so not tried", old, old, old, true, nil},
		{"different, but working", old, fresh, old, false, nil},
		{"revoked", old, fresh, sharedconf.Refused, true, nil},
		{"the store is down", old, fresh, sharedconf.Refused, false, errors.New("timeout")},
		{"replaced", fresh, fresh, fresh, false, nil},
	} {
		now = now.Add(maxProbeInterval)
		probe.isRefused = func(context.Context) (bool, error) { return step.refused, step.err }
		probe.digestToReport(t.Context(), step.own, []sharedconf.Digest{step.other}, now)
		probe.running.Wait()
		if got := probe.digestToReport(t.Context(), step.own, []sharedconf.Digest{step.other}, now); got != step.want {
			t.Errorf("%s: got %d, want %d", step.name, got, step.want)
		}
	}
}

func TestTheSummaryCoversAJobsScript(t *testing.T) {
	dir := t.TempDir()
	kit.WriteFile(t, filepath.Join(dir, "feed.toml"), "[command]\nrun = ['./feed.sh']\n")
	jobs, refused := spec.Read(dir)
	if len(refused) > 0 {
		t.Fatal(refused[0])
	}
	state := &fsm.State{Jobs: map[string]fsm.Job{"feed": {Spec: jobs[0].Spec, Files: map[string]string{"a": "1"}}}}
	digest := func() sharedconf.Digest {
		var summary sharedconf.Summary
		summarizeJobs(&summary, dir, movableJobs(state), func(string) {})
		return summary.Of(sharedconf.JobFiles)
	}
	missing := digest()
	kit.WriteFile(t, filepath.Join(dir, "feed.sh"), "one")
	first := digest()
	kit.WriteFile(t, filepath.Join(dir, "feed.sh"), "two")
	if second := digest(); missing != sharedconf.Missing || !first.IsHash() || first == second {
		t.Errorf("got %d, %d and %d, want Missing and two different hashes", missing, first, second)
	}
}
