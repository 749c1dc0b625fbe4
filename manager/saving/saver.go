// Package saving makes a cluster save itself in its backup repositories (backup/record), and notice there that a
// restored cluster has replaced it. saver.go decides when to save, content.go what, and look.go reads the repositories.
package saving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/backup/record"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/memo"
	"roundtable/internal/notify"
	"roundtable/internal/security"
	"roundtable/jobs/action"
)

// Cluster is the replicated state.
type Cluster interface {
	View() (*fsm.State, <-chan struct{})
	Peers() map[string]health.Peer
	Barrier(ctx context.Context) error
	Propose(ctx context.Context, c fsm.Command, key string) (uint64, error)
	Origin() string
}

// Repositories is the part of backup/runner that works on records.
type Repositories interface {
	FindRecords(ctx context.Context, repository string, q record.Query) (record.Found, error)
	PutRecord(ctx context.Context, repository string, name record.Name, sealed []byte) error
}

// Config holds a Saver's dependencies. All are required.
type Config struct {
	Incarnation  string
	Settings     func() *config.Config
	Files        security.Files
	Cluster      Cluster
	Repositories Repositories

	SharedDigests func() string // changes with the content of the shared settings' files
	Supersede     func(ctx context.Context, later int64) error
	Scan          func(ctx context.Context, repository string) error

	Now func() time.Time
	Log *slog.Logger
}

// Saver is the part of one member that has a node.
type Saver struct {
	cfg    Config
	self   string
	report notify.Value[health.Record]
	ca     memo.Value[struct{}, *security.CA]
	ini    memo.Value[string, string]

	looking  sync.Mutex
	lastLook look // guarded by looking

	// Only Run uses the rest.

	saved    map[string]savedRecord // by repository
	tried    version                // at the last attempt
	failures int
	retryAt  time.Time
}

// savedRecord is this member's last record in a repository.
type savedRecord struct {
	version
	began time.Time
}

// New returns a Saver. It starts nothing.
func New(c Config) *Saver {
	settings := c.Settings()
	s := &Saver{cfg: c, self: settings.Manager.ID, saved: map[string]savedRecord{}}
	if canLook(settings) {
		s.report.Store(health.Record{Look: health.LookPending})
	}
	return s
}

// Report returns this member's part of its health report. It never blocks.
func (s *Saver) Report() health.Record { return s.report.Load() }

const (
	tick = 2 * time.Second

	maxRecordAge = 24 * time.Hour
	// paymentInterval is the least time between two records for payments, since a job may pay every minute.
	paymentInterval = 5 * time.Minute

	firstRetryDelay = 5 * time.Second
	maxRetryDelay   = 2 * time.Minute
	commitTimeout   = 10 * time.Second
	putTimeout      = 10 * time.Minute
)

// Run works until ctx ends.
func (s *Saver) Run(ctx context.Context) {
	for clock.Sleep(ctx, clock.NextTick(tick)) == nil {
		s.step(ctx)
	}
}

func (s *Saver) step(ctx context.Context) {
	state, _ := s.cfg.Cluster.View()
	if state.Members[s.self].Incarnation != s.cfg.Incarnation { // the state may be from long before this start
		return
	}
	interval := lookInterval
	if state.Hold != nil && state.Hold.NewestIn != "" {
		interval = heldLookInterval
	}
	seen := s.look(ctx, interval)
	if seen.later > state.Generation.Number {
		s.stepBack(ctx, state, seen.later)
		return
	}
	ca, err := s.currentCA()
	report := s.report.Load()
	report.Look = seen.summary(state.Hold)
	report.Saved = max(report.Saved, seen.saved)
	report.CanSave = !errors.Is(err, security.ErrNoCA) && canLook(s.cfg.Settings())
	if !report.CanSave || state.Hold != nil || s.anotherSaves(state) {
		clear(s.saved)
		s.failures = 0
		s.report.Store(health.Record{CanSave: report.CanSave, Saved: report.Saved, Look: report.Look})
		return
	}
	s.report.Store(report)
	began := s.cfg.Now()
	current := s.versionOf(state, ca)
	due := s.dueRepositories(current, began)
	if len(due) == 0 {
		return
	}
	s.tried = current
	result := outcome{err: err}
	if err == nil {
		result = s.save(ctx, ca, due)
	}
	if ctx.Err() == nil {
		s.noteOutcome(result, savedRecord{current, began})
	}
}

// stepBack holds the cluster, because another has a later generation.
func (s *Saver) stepBack(ctx context.Context, state *fsm.State, later int64) {
	report := health.Record{}
	if state.Hold == nil {
		report.Problem = "another cluster has taken over; stop this one, or else finalize it and run: roundtable takeover"
		report.Since = later
		report.Look = health.LookSuperseded
	}
	s.report.Store(report)
	if state.Hold != nil && state.Hold.Later >= later {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := s.cfg.Supersede(ctx, later); err != nil {
		s.cfg.Log.Warn("another cluster has taken over, and this one is not held yet", logkey.Err, err)
	}
}

// currentCA returns the CA with its key, or security.ErrNoCA.
func (s *Saver) currentCA() (*security.CA, error) {
	if s.cfg.Settings().Plain() {
		return nil, security.ErrNoCA
	}
	files := s.cfg.Files
	ca, err := s.ca.Get(struct{}{}, func(use func(string)) (*security.CA, error) {
		use(files.CAKey)
		use(files.CA)
		use(files.Cert)
		ca, err := files.CurrentCA()
		if errors.Is(err, security.ErrNoCA) { // an error is not remembered
			return nil, nil //nolint:nilnil // see above
		}
		return ca, err
	})
	if ca == nil {
		return nil, cmp.Or(err, security.ErrNoCA)
	}
	return ca, nil
}

// anotherSaves reports whether a member with a lower ID does the work. If two save at once, one of them finds the
// record's name taken, and tries again.
func (s *Saver) anotherSaves(state *fsm.State) bool {
	peers := s.cfg.Cluster.Peers()
	for id := range state.Members {
		p := peers[id]
		if id < s.self && p.Alive && p.Report.Record.CanSave && p.Report.Record.Problem == "" {
			return true
		}
	}
	return false
}

// dueRepositories returns those that need a record. One that fails causes no further records in the others.
func (s *Saver) dueRepositories(current version, now time.Time) []string {
	if s.failures > 0 && now.Before(s.retryAt) && current.settings == s.tried.settings {
		return nil
	}
	return slices.DeleteFunc(s.cfg.Settings().Backup.Writable(), func(repository string) bool {
		last := s.saved[repository]
		maxAge := maxRecordAge
		if current.paid != last.paid {
			maxAge = paymentInterval
		}
		return current.settings == last.settings && now.Sub(last.began) < maxAge
	})
}

// outcome is the result of one attempt to save.
type outcome struct {
	stored  []string // the repositories that need no retry
	omitted error    // what the record lacks
	err     error
}

func (s *Saver) noteOutcome(o outcome, r savedRecord) {
	report := s.report.Load()
	for _, repository := range o.stored {
		s.saved[repository] = r
		report.Saved = r.began.UnixMilli()
	}
	if o.err == nil {
		s.failures = 0
	} else {
		s.retryAt = s.cfg.Now().Add(backoff.Delay(firstRetryDelay, maxRetryDelay, s.failures))
		s.failures++
	}
	switch problem := errors.Join(o.err, o.omitted); {
	case problem == nil:
		report.Problem = ""
		report.Since = 0
	case report.Problem == "":
		s.cfg.Log.Warn("the cluster's record was not saved completely", logkey.Err, problem)
		report.Since = r.began.UnixMilli()
		fallthrough
	default:
		report.Problem = strings.ReplaceAll(problem.Error(), "\n", "; ")
	}
	s.report.Store(report)
}

// save adds a record to some repositories. It reads the state only after the records' numbers, so that a higher number
// never has an older state.
func (s *Saver) save(ctx context.Context, ca *security.CA, repositories []string) (o outcome) {
	seen := s.look(ctx, 0)
	answering := slices.DeleteFunc(repositories, func(name string) bool { return !seen.hasAnswer(name) })
	if len(answering) == 0 {
		return outcome{err: seen.err}
	}
	state, err := s.stateAfter(ctx, seen)
	if err != nil {
		return outcome{err: err}
	}
	content, err := s.content(state, seen.query.CAs)
	if err != nil {
		return outcome{err: err}
	}
	if len(content.Omitted) > 0 {
		o.omitted = errors.New("the record lacks a file: " + content.Omitted[0])
	}
	o.err = seen.err
	for _, repository := range answering {
		content.Repository = repository
		name := record.Name{
			Origin: seen.query.Origin, Generation: seen.query.Generation, Number: seen.found[repository].Number + 1,
			Key: record.KeyID(&ca.PrivateKey().PublicKey),
		}
		if err := s.put(ctx, content, name, ca); err != nil {
			o.err = errors.Join(o.err, fmt.Errorf("repository %s: %w", repository, err))
		} else {
			o.stored = append(o.stored, repository)
		}
	}
	if len(o.stored) > 0 && state.Generation.Unsaved != nil {
		if err := s.confirmGeneration(ctx, state.Generation.Number, o.stored); err != nil {
			return outcome{err: err}
		}
	}
	return o
}

// stateAfter returns a state that is newer than a look, if the cluster may still save it.
func (s *Saver) stateAfter(ctx context.Context, seen look) (*fsm.State, error) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := s.cfg.Cluster.Barrier(ctx); err != nil {
		return nil, err
	}
	state, _ := s.cfg.Cluster.View()
	if state.Hold != nil || seen.query.Generation != state.Generation.Number || seen.later > state.Generation.Number {
		return nil, errors.New("the cluster's generation has just changed")
	}
	return state, nil
}

func (s *Saver) put(ctx context.Context, content record.Record, name record.Name, ca *security.CA) error {
	sealed, err := content.Seal(name, ca.PrivateKey())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	if err := s.cfg.Repositories.PutRecord(ctx, content.Repository, name, sealed); err != nil {
		return err
	}
	s.cfg.Log.Info("the cluster's record is saved", "repository", content.Repository, "record", name.String())
	return nil
}

// confirmGeneration lets the jobs run after a takeover. Another cluster may still sign an action on the strength of a
// look from before the generation's first record, so it waits until that is too old.
func (s *Saver) confirmGeneration(ctx context.Context, number int64, repositories []string) error {
	if err := clock.Sleep(ctx, lookTimeout+actionLookAge+action.MaxSigningDelay); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for _, repository := range repositories { // the other cluster may have made and removed backups
		if err := s.cfg.Scan(ctx, repository); err != nil {
			s.cfg.Log.Warn("the repository is not scanned", "repository", repository, logkey.Err, err,
				"hint", "run: roundtable backup scan")
		}
	}
	_, err := s.cfg.Cluster.Propose(ctx, fsm.ConfirmGeneration{Number: number}, "")
	return err
}
