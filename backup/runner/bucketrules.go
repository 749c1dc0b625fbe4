package runner

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/backup/store"
	"roundtable/backup/worker"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/internal/notify"
)

const (
	bucketRulesFile = "bucket-rules.json"
	// rulesRecheckInterval is how often a harmful rule is rechecked, so that its alert clears soon after it is fixed.
	rulesRecheckInterval = 30 * time.Second
	rulesTimeout         = time.Minute
)

// bucketRules detects bucket lifecycle rules that would destroy backups. It checks the rules in the background during
// each backup and verification, and never delays or fails those operations.
type bucketRules struct {
	repos   *repositories
	recheck time.Duration
	found   notify.Value[map[string]harmfulRule] // by repository; a stored map is never modified
	wake    chan struct{}

	mu  sync.Mutex
	due []string // repositories waiting to be checked

	unsaved bool // the last write of the file failed; owned by run's goroutine
}

// harmfulRule is an entry of HOME/backup/bucket-rules.json, which preserves the alert across restarts.
type harmfulRule struct {
	URL     string                `json:"url"` // masked
	Finding store.DeletionFinding `json:"finding"`
}

func openBucketRules(repos *repositories) *bucketRules {
	b := &bucketRules{repos: repos, recheck: rulesRecheckInterval, wake: make(chan struct{}, 1)}
	found, _, err := durable.Load[map[string]harmfulRule](b.path())
	if err != nil { // the next backup finds them again
		repos.log.Warn("cannot read the record of harmful lifecycle rules", logkey.Err, err)
	}
	b.found.Store(found)
	return b
}

func (b *bucketRules) path() string { return b.repos.paths.Journal(bucketRulesFile) }

// bucketOf returns the masked URL of a repository, or "" if it is a local folder or is not configured.
func (b *bucketRules) bucketOf(repository string) string {
	conf, ok := b.repos.cfg().Backup.Repositories[repository]
	if !ok || strings.HasPrefix(conf.URL, "file:") {
		return ""
	}
	return store.Mask(conf.URL)
}

// request schedules a check of a repository's rules. It never blocks.
func (b *bucketRules) request(repository string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.due, repository) {
		b.due = append(b.due, repository)
	}
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// run checks the requested repositories, and those with harmful rules, until ctx is done.
func (b *bucketRules) run(ctx context.Context) {
	for {
		b.refresh(ctx)
		var recheck <-chan time.Time
		if len(b.found.Load()) > 0 || b.unsaved {
			recheck = time.After(b.recheck)
		}
		select {
		case <-ctx.Done():
			return
		case <-b.wake:
		case <-recheck:
		}
	}
}

func (b *bucketRules) refresh(ctx context.Context) {
	before := b.found.Load()
	now := map[string]harmfulRule{}
	b.mu.Lock()
	names := slices.AppendSeq(b.due, maps.Keys(before))
	b.due = nil
	b.mu.Unlock()
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		url := b.bucketOf(name)
		if url == "" {
			continue
		}
		switch f, err := b.read(ctx, name); {
		case f == nil: // keep the previous result
			b.repos.log.Debug("the lifecycle rules of a repository are unknown", "repository", name, logkey.Err, err)
			if before[name].URL == url {
				now[name] = before[name]
			}
		case f.Effect == store.DeletionDestroys:
			now[name] = harmfulRule{URL: url, Finding: *f}
		}
	}
	if maps.Equal(before, now) && !b.unsaved {
		return
	}
	err := durable.Save(b.path(), now)
	if err != nil && !b.unsaved {
		b.repos.log.Warn("cannot record the harmful lifecycle rules", logkey.Err, err)
	}
	b.unsaved = err != nil
	b.found.Store(now)
}

// read checks a repository's rules. It returns nil if the store does not expose them.
func (b *bucketRules) read(ctx context.Context, repository string) (f *store.DeletionFinding, err error) {
	j, err := b.repos.job(repository, worker.DoRules, "")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, rulesTimeout)
	defer cancel()
	err = b.repos.runJob(ctx, j, func(l worker.Line) {
		if l.Deletion != nil {
			f = l.Deletion
		}
	})
	return f, err
}

// HarmfulRules returns the lifecycle rules that were last seen to endanger backups, by repository. It never blocks.
func (r *Runner) HarmfulRules() map[string]store.DeletionFinding {
	rules := map[string]store.DeletionFinding{}
	for name, rule := range r.backups.repos.rules.found.Load() {
		rules[name] = rule.Finding
	}
	return rules
}
