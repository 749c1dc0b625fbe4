// Package saving makes a cluster save itself in its backup repositories (backup/record), and notice there that a
// restored cluster has replaced it. saver.go decides when to save, content.go what, and look.go reads the repositories.
package saving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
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

	saved    version   // what this member's last record has
	savedAt  time.Time // when it began that record
	failures int
	retryAt  time.Time
}

// New returns a Saver. It starts nothing.
func New(c Config) *Saver { return &Saver{cfg: c, self: c.Settings().Manager.ID} }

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
	seen := s.look(ctx, lookInterval)
	if seen.later > state.Generation.Number {
		s.stepBack(ctx, state, seen.later)
		return
	}
	ca, err := s.currentCA()
	canSave := !errors.Is(err, security.ErrNoCA) && len(s.cfg.Settings().Backup.Writable()) > 0
	if !canSave || state.Hold != nil || s.anotherSaves(state) {
		s.saved = version{}
		s.failures = 0
		s.report.Store(health.Record{CanSave: canSave, Saved: seen.saved})
		return
	}
	now := s.cfg.Now()
	current := s.versionOf(state, ca)
	if !s.isDue(current, now) {
		return
	}
	if err == nil {
		err = s.save(ctx, ca)
	}
	if ctx.Err() == nil {
		s.noteResult(current, now, seen, err)
	}
}

// stepBack holds the cluster, because another has a later generation.
func (s *Saver) stepBack(ctx context.Context, state *fsm.State, later int64) {
	report := health.Record{}
	if state.Hold == nil {
		report.Problem = "another cluster has taken over; stop this one, or else finalize it and run: roundtable takeover"
		report.Since = later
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

func (s *Saver) isDue(current version, now time.Time) bool {
	age := now.Sub(s.savedAt)
	switch {
	case s.failures > 0:
		return !now.Before(s.retryAt) || current.settings != s.saved.settings
	case current.settings != s.saved.settings:
		return true
	case current.paid != s.saved.paid:
		return age >= paymentInterval
	}
	return age >= maxRecordAge
}

func (s *Saver) noteResult(tried version, began time.Time, seen look, err error) {
	s.saved = tried
	if err == nil {
		s.savedAt = began
		s.failures = 0
		s.report.Store(health.Record{CanSave: true, Saved: began.UnixMilli()})
		return
	}
	before := s.report.Load()
	if s.failures == 0 {
		s.cfg.Log.Warn("the cluster's record was not saved", logkey.Err, err)
		before.Since = began.UnixMilli()
	}
	s.retryAt = s.cfg.Now().Add(backoff.Delay(firstRetryDelay, maxRetryDelay, s.failures))
	s.failures++
	s.report.Store(health.Record{
		CanSave: true, Saved: max(before.Saved, seen.saved), Problem: err.Error(), Since: before.Since,
	})
}

// save adds a record to every repository. It reads the state only after the records' numbers, so that a higher number
// never has an older state.
func (s *Saver) save(ctx context.Context, ca *security.CA) error {
	seen := s.look(ctx, 0)
	bounded, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := s.cfg.Cluster.Barrier(bounded); err != nil {
		return err
	}
	state, _ := s.cfg.Cluster.View()
	if state.Hold != nil || seen.query.Generation != state.Generation.Number || seen.later > state.Generation.Number {
		return errors.New("the cluster's generation has just changed")
	}
	content, err := s.content(state, seen.query.CAs)
	if err != nil {
		return errors.Join(seen.err, err)
	}
	errs := []error{seen.err}
	var stored []string
	for repository, found := range seen.found {
		content.Repository = repository
		name := record.Name{
			Origin: seen.query.Origin, Generation: seen.query.Generation, Number: found.Number + 1,
			Key: record.KeyID(&ca.PrivateKey().PublicKey),
		}
		if err := s.put(ctx, content, name, ca); err != nil {
			errs = append(errs, fmt.Errorf("repository %s: %w", repository, err))
		} else {
			stored = append(stored, repository)
		}
	}
	if len(stored) > 0 && state.Generation.Unsaved != nil {
		errs = append(errs, s.confirmGeneration(ctx, state.Generation.Number, stored))
	}
	return errors.Join(errs...)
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
	if err := clock.Sleep(ctx, 2*actionLookAge); err != nil {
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
