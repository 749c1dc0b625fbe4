package runner

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/test/kit"
)

func TestAHarmfulRuleIsKnownUntilItIsSeenToBeGone(t *testing.T) {
	t.Parallel()
	type answer struct {
		status int
		body   string
	}
	harmful := answer{http.StatusOK, "<Rules><Rule><ID>tidy</ID><Status>Enabled</Status>" +
		"<Expiration><Days>30</Days></Expiration></Rule></Rules>"}
	hidden := answer{http.StatusForbidden, "<Error><Code>AccessDenied</Code></Error>"}
	none := answer{http.StatusNotFound, "<Error><Code>NoSuchLifecycleConfiguration</Code></Error>"}
	var rules atomic.Pointer[answer]
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := &hidden
		if r.URL.Query().Has("lifecycle") {
			a = rules.Load()
		}
		http.Error(w, a.body, a.status)
	}))
	defer s3.Close()

	var c config.Config
	c.Manager.Home = t.TempDir()
	if err := os.Mkdir(filepath.Join(c.Manager.Home, nodedata.JournalFolder), 0o700); err != nil {
		t.Fatal(err)
	}
	use := func(bucket string) {
		c.Backup.Repositories = map[string]config.Repository{
			"far": {URL: "s3://" + bucket + "?region=test&anonymous=true&endpoint=" + s3.URL},
		}
	}
	cfg := func() *config.Config { return &c }
	repos := &repositories{
		cfg: cfg, paths: nodedata.Paths{Config: cfg}, runJob: runWorker, log: slog.New(slog.DiscardHandler),
		clusterState: func() (*fsm.State, bool) { return nil, false },
	}
	runner := Runner{backups: &backups{repos: repos}}
	restart := func() { repos.rules = openBucketRules(repos) }
	task := operations.BackupTask{Task: fsm.Task{Repository: "far"}}
	ended, end := context.WithCancel(t.Context())
	end()
	backUp := func() { _ = repos.checkReady(ended, task, quiet) } // even one that fails
	known := func() bool { return strings.Contains(runner.HarmfulRules()["far"].Detail, `rule "tidy" expires`) }
	use("backups")
	restart()
	for _, step := range []struct {
		name  string
		rules answer
		do    func()
		want  bool
	}{
		{"no backup yet", harmful, func() {}, false},
		{"hidden rules", hidden, backUp, false},
		{"a backup", harmful, backUp, true},
		{"hidden since a restart", hidden, restart, true},
		{"another bucket", hidden, func() { use("other") }, false},
		{"a backup there", harmful, backUp, true},
	} {
		rules.Store(&step.rules)
		step.do()
		if repos.rules.refresh(t.Context()); known() != step.want {
			t.Errorf("%s: got %v, want the rule = %t", step.name, runner.HarmfulRules(), step.want)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	repos.rules.recheck = 10 * time.Millisecond
	go func() { defer close(done); repos.rules.run(ctx) }()
	rules.Store(&none)
	kit.AwaitValue(t, time.Minute, "the rule is forgotten", known, func(known bool) bool { return !known })
	cancel()
	<-done
	if restart(); known() {
		t.Errorf("got %v after a restart, want no rule", runner.HarmfulRules())
	}
}
