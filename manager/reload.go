package manager

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/internal/watch"
)

// reloader watches config.toml while the manager runs. It reads and validates the file as a whole, with the startup
// environment and flags taking precedence. An invalid file is rejected entirely: the log and an alarm report the
// problem, and the previous configuration stays in effect. So is a file with a new setting that cannot take effect.
// Otherwise each key's class determines when it takes effect (config.Class):
//
//   - live: the current configuration is replaced, and onLive is called;
//   - node: likewise, but onNode is called, which rolls the change out to the node;
//   - manager: it takes effect at this manager's next start, and Pending lists it.
//
// It is level-triggered: it compares the file with the current configuration, regardless of earlier events.
type reloader struct {
	started           *config.Config                // as of startup; manager-class keys never change
	current           atomic.Pointer[config.Config] // the configuration in effect
	pending           atomic.Pointer[[]string]      // keys waiting for the next start
	ok                atomic.Bool                   // reported as health.Report.ConfigOK
	invalid           atomic.Bool                   // the file was rejected
	backupFileMissing atomic.Bool                   // a file for backup operations is missing
	check             func(*config.Config) error    // returns the settings that cannot take effect
	onLive            func(old, now *config.Config) // called by run's goroutine
	onNode            func(now *config.Config)      // likewise
	raise             func(fsm.RaiseAlarm)
	log               *slog.Logger
	lastProblem       string   // the last reported problem, or ""
	warnings          []string // those that were logged
	missing           string   // the last reported missing backup resource, or ""
}

func newConfigReloader(c *config.Config, check func(*config.Config) error, onLive func(old, now *config.Config),
	onNode func(now *config.Config), raise func(fsm.RaiseAlarm), log *slog.Logger,
) *reloader {
	r := &reloader{started: c, check: check, onLive: onLive, onNode: onNode, raise: raise, log: log}
	r.current.Store(c)
	r.pending.Store(&[]string{})
	return r
}

// Current returns the configuration in effect: the one from startup, with the live and node keys from the current file.
// It must not be modified. It is safe for concurrent use.
func (r *reloader) Current() *config.Config { return r.current.Load() }

// Pending returns the changed keys that take effect at this manager's next start. It is safe for concurrent use.
func (r *reloader) Pending() []string { return *r.pending.Load() }

// An invalid file is reread before it is rejected, because it may be half written. It is then retried periodically,
// because the problem may be in another file that it references.
const (
	reloadRetryDelay    = 2 * time.Second
	reloadRetryInterval = time.Minute
)

// run watches the file until ctx is done. It ignores a configuration without a file.
func (r *reloader) run(ctx context.Context) error {
	r.reportMissing()
	if r.started.File() == "" {
		<-ctx.Done()
		return nil
	}
	changes := watch.Files(ctx, r.log, r.started.File())
	var retry <-chan time.Time
	for {
		if retry == nil && r.missing != "" {
			retry = time.After(reloadRetryDelay) // the missing files are not watched
		}
		isRetry := false
		select {
		case _, open := <-changes:
			if !open {
				return nil // ctx is done
			}
		case <-retry:
			isRetry = true
		}
		retry = nil
		err := r.reload()
		switch {
		case err == nil:
		case isRetry:
			r.reportInvalid(err)
			retry = time.After(reloadRetryInterval)
		default:
			retry = time.After(reloadRetryDelay)
		}
	}
}

// reload applies the file, or returns why it cannot.
func (r *reloader) reload() error {
	file, err := r.started.Again()
	if err != nil {
		return err
	}
	if err := r.newProblems(file); err != nil {
		return err
	}
	if r.lastProblem != "" {
		r.lastProblem = ""
		r.invalid.Store(false)
		r.log.Info("the configuration can be used again")
	}
	old := r.current.Load()
	pending := r.started.Changes(file, config.AtManager)
	next := old.Adopt(file, config.Live, config.AtNode)
	if len(pending) > 0 && next.Check() != nil { // the change depends on keys that need a restart
		next = old
	}
	live := old.Changes(next, config.Live)
	node := old.Changes(next, config.AtNode)
	pending = append(pending, slices.Concat(next.Changes(file, config.Live), next.Changes(file, config.AtNode))...)
	r.current.Store(next)
	if len(live) > 0 {
		r.log.Info("configuration changed", "keys", joinKeys(live))
		r.onLive(old, next)
	}
	if len(node) > 0 {
		r.log.Info("configuration of the node changed", "keys", joinKeys(node))
		r.onNode(next)
	}
	r.reportPending(pending)
	r.reportWarnings(file)
	r.reportMissing()
	return nil
}

// newProblems returns the file's settings that cannot take effect, except those that the manager started with: they
// must not block every other change. A message may name other keys, so it may change while the problem stays the same.
func (r *reloader) newProblems(file *config.Config) error {
	atStart := config.Problems(r.check(r.started))
	isOld := func(p *config.Problem) bool {
		return slices.ContainsFunc(atStart, func(old *config.Problem) bool {
			return old.Key == p.Key && old.Value == p.Value && old.Hint == p.Hint
		})
	}
	return joinProblems(slices.DeleteFunc(config.Problems(r.check(file)), isOld))
}

// reportWarnings logs each of the file's warnings once, until it goes away.
func (r *reloader) reportWarnings(file *config.Config) {
	var texts []string
	for _, p := range config.Problems(file.Warnings()) {
		texts = append(texts, p.Error())
		if !slices.Contains(r.warnings, p.Error()) {
			r.log.Warn("a setting may not do what you intend", logkey.Err, p, "hint", p.Hint)
		}
	}
	r.warnings = texts
}

// reportMissing warns once about each missing resource that backups need. Startup continues, since only backups are
// affected.
func (r *reloader) reportMissing() {
	err := r.current.Load().Missing()
	r.ok.Store(err == nil)
	r.backupFileMissing.Store(err != nil)
	text := ""
	if err != nil {
		text = config.Words(err, maxReportedProblems)
	}
	if text == r.missing {
		return
	}
	r.missing = text
	if text == "" {
		r.log.Info("operations on backups find what the configuration names")
		return
	}
	r.log.Warn(health.BackupFilesMissing, logkey.Reason, text)
	r.alarm("backup", fsm.CauseBackupFileMissing, health.BackupFilesMissing+": "+config.Words(err, 1))
}

// reportPending logs the pending keys whenever they change.
func (r *reloader) reportPending(keys []string) {
	before := *r.pending.Load()
	if slices.Equal(before, keys) {
		return
	}
	r.pending.Store(&keys)
	if len(keys) == 0 {
		r.log.Info("no configuration changes are waiting for this manager's next start")
		return
	}
	r.log.Info("changed configuration waits for this manager's next start", "keys", joinKeys(keys))
}

const maxReportedProblems = 5

// reportInvalid reports an invalid file, once per problem.
func (r *reloader) reportInvalid(err error) {
	text := config.Words(err, maxReportedProblems)
	if text == r.lastProblem {
		return
	}
	r.lastProblem = text
	r.ok.Store(false)
	r.invalid.Store(true)
	r.log.Error("changed configuration refused, the former one stays in force", logkey.Reason, text)
	r.alarm("config", fsm.CauseConfigInvalid, health.ConfigRefused+": "+config.Words(err, 1))
}

func (r *reloader) alarm(name string, cause fsm.Cause, text string) {
	r.raise(fsm.RaiseAlarm{Name: name, Subject: r.started.Manager.ID, Text: text, Details: fsm.Details{Cause: cause}})
}

func joinKeys(keys []string) string { return strings.Join(keys, ", ") }
