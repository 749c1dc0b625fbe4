package saving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"roundtable/backup/record"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/panics"
	"roundtable/internal/textfile"
)

const (
	lookInterval       = 5 * time.Minute
	failedLookInterval = 30 * time.Second
	heldLookInterval   = 10 * time.Second // a takeover depends on it
	lookTimeout        = 15 * time.Second
	// actionLookAge is the age up to which a look allows an action to be signed.
	actionLookAge = 5 * time.Second

	// outageWait is how long after an outage actions wait for a repository that does not answer. Hosts that return
	// together with their network reach it well within that time, and a daily claim is only a little late.
	outageWait = 10 * time.Minute
)

// look is what the repositories said at one time.
type look struct {
	query          record.Query
	settings       *config.Config
	started, ended time.Time
	lastAnswer     time.Time // the start of the newest look that had no error

	found map[string]record.Found // by repository, of those that answered
	err   error                   // of the others
	later int64                   // the newest generation of another cluster that any look has found
	saved int64                   // Unix ms of this generation's newest record
}

// isCurrent reports whether a look is recent enough. A failure may have taken long, so its age counts from its end.
func (l look) isCurrent(now time.Time, maxAge time.Duration) bool {
	if l.err != nil {
		return now.Sub(l.ended) < min(maxAge, failedLookInterval)
	}
	return now.Sub(l.started) < maxAge
}

func (l look) hasAnswer(repository string) bool {
	_, ok := l.found[repository]
	return ok
}

// summary returns what a member reports of a look that has found no later generation. hold may be nil.
func (l look) summary(hold *fsm.Hold) health.Look {
	switch {
	case !canLook(l.settings):
		return health.LookNone
	case hold == nil || hold.NewestIn == "":
		return health.LookDone
	case !slices.Contains(l.settings.Backup.Writable(), hold.NewestIn):
		return health.LookNone
	case !l.hasAnswer(hold.NewestIn):
		return health.LookPending
	}
	if restored, _ := record.ParseName(hold.Record); l.found[hold.NewestIn].Number > restored.Number {
		return health.LookOutdated
	}
	return health.LookDone
}

// canLook reports whether a member may find records. Without TLS there is no key, and so no record.
func canLook(c *config.Config) bool { return !c.Plain() && len(c.Backup.Writable()) > 0 }

// look asks all repositories, unless the last answer is younger than maxAge.
func (s *Saver) look(ctx context.Context, maxAge time.Duration) look {
	s.looking.Lock()
	defer s.looking.Unlock()
	state, _ := s.cfg.Cluster.View()
	last := s.lastLook
	next := look{
		query:    record.Query{Origin: cmp.Or(state.Generation.Origin, s.cfg.Cluster.Origin()), Generation: state.Generation.Number},
		settings: s.cfg.Settings(), started: s.cfg.Now(), lastAnswer: last.lastAnswer, later: last.later,
	}
	sameCluster := next.query.Origin == last.query.Origin && next.query.Generation == last.query.Generation
	if sameCluster && next.settings == last.settings && last.isCurrent(next.started, maxAge) {
		return last
	}
	if canLook(next.settings) {
		next.err = s.ask(ctx, &next)
	}
	next.ended = s.cfg.Now()
	if next.err == nil {
		next.lastAnswer = next.started
	}
	if ctx.Err() == nil {
		s.lastLook = next
	}
	return next
}

// ask fills in a look. A repository that hangs delays no other.
func (s *Saver) ask(ctx context.Context, l *look) error {
	certificates, err := textfile.ReadTidy(s.cfg.Files.CA)
	if err != nil {
		return err
	}
	l.query.CAs = string(certificates)
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	names := l.settings.Backup.Writable()
	answers := make([]record.Found, len(names))
	errs := make([]error, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		errs[i] = errors.New("it was not asked")
		all.Go(func() {
			defer panics.Recover(ctx)
			answers[i], errs[i] = s.cfg.Repositories.FindRecords(ctx, name, l.query)
		})
	}
	all.Wait()
	l.found = map[string]record.Found{}
	for i, name := range names {
		if errs[i] != nil {
			errs[i] = fmt.Errorf("repository %s: %w", name, errs[i])
			continue
		}
		l.found[name] = answers[i]
		l.later = max(l.later, answers[i].Later)
		l.saved = max(l.saved, answers[i].Saved.UnixMilli())
	}
	return errors.Join(errs...)
}

// MaySign returns an error if an action must wait, because a restored cluster may be paying in this one's place. A
// repository that does not answer is a reason only if something else suggests such a cluster.
func (s *Saver) MaySign(ctx context.Context) error {
	seen := s.look(ctx, actionLookAge)
	state, _ := s.cfg.Cluster.View()
	if seen.later > state.Generation.Number {
		return errors.New(fsm.SupersededReason)
	}
	if seen.err == nil {
		return nil
	}
	now := s.cfg.Now()
	outage := time.UnixMilli(state.Unrecorded.Until)
	_, signsElsewhere := control.SignedElsewhere(state, s.cfg.Cluster.Peers(), chain.SlotAt(now.UnixMilli()))
	switch {
	case signsElsewhere:
		return fmt.Errorf("another node produces, which may belong to a restored cluster: %w", seen.err)
	case seen.lastAnswer.Before(outage) && now.Sub(outage) < outageWait:
		return fmt.Errorf("the cluster was down, and may have been restored elsewhere; actions wait until %s for: %w",
			chain.UTC(outage.Add(outageWait).UnixMilli()), seen.err)
	}
	return nil
}
