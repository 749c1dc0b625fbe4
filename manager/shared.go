package manager

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/backup/store"
	"roundtable/cluster/sharedconf"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/memo"
	"roundtable/internal/panics"
	"roundtable/jobs/spec"
)

// summarizeSettings keeps the digests of this member's shared settings current by polling, since their files are not
// watched.
func (m *manager) summarizeSettings(ctx context.Context) {
	probes := map[sharedconf.Topic]*credentialProbe{
		sharedconf.Credentials: {isRefused: m.storeRefusesCredentials},
		sharedconf.JobKeys:     {isRefused: m.chainRefusesJobKeys},
	}
	var files summaryCache
	for ctx.Err() == nil {
		state, _ := m.cluster.View()
		summary := files.summarize(m.config(), movableJobs(state))
		for topic, probe := range probes {
			summary.Set(topic, probe.digestToReport(ctx, summary.Of(topic), m.othersDigests(topic), time.Now()))
		}
		m.sharedSummary.Store(summary)
		_ = clock.Sleep(ctx, clock.NextTick(reachInterval))
	}
	for _, probe := range probes {
		probe.running.Wait()
	}
}

// summaryCache keeps the digests until a setting, a job or a file changes. Scripts can be large.
type summaryCache struct {
	last memo.Value[summaryKey, *sharedconf.Summary]
}

type summaryKey struct {
	config *config.Config
	jobs   string // all that summarizeJobs takes from their definitions
}

var errIncompleteSummary = errors.New("a shared file cannot be read")

// summarize returns a summary that the caller may change.
func (s *summaryCache) summarize(c *config.Config, jobs []fsm.JobSpec) *sharedconf.Summary {
	key := summaryKey{config: c}
	for _, job := range jobs {
		key.jobs += fmt.Sprintln(job.ID, job.HasProgram, spec.KeyFiles(job))
	}
	summary, _ := s.last.Get(key, func(use func(string)) (*sharedconf.Summary, error) { // the summary shows the error
		for _, field := range config.SharedFields(c) {
			use(field.File())
		}
		summary := config.SummarizeShared(c)
		if config.SharesTopic(c, sharedconf.JobFiles) {
			summarizeJobs(summary, c.Jobs.Dir, jobs, use)
		}
		for topic := range sharedconf.NumTopics {
			isRead := topic == sharedconf.JobFiles || config.TopicEnabled(c, topic)
			if isRead && summary.Of(topic) == sharedconf.Missing {
				return summary, errIncompleteSummary
			}
		}
		return summary, nil
	})
	return &sharedconf.Summary{Topics: slices.Clone(summary.Topics), Rules: summary.Rules}
}

func (m *manager) othersDigests(topic sharedconf.Topic) (digests []sharedconf.Digest) {
	state, _ := m.cluster.View()
	peers := m.cluster.Peers()
	for _, id := range state.MemberIDs() {
		if r := peers[id].Report.Reach; id != m.cfg.Manager.ID && r != nil && r.Settings.Of(topic) != sharedconf.Exempt {
			digests = append(digests, r.Settings.Of(topic))
		}
	}
	return digests
}

// Credentials are probed often after a change, because the old secret is likely to be revoked soon.
const (
	probeTimeout       = 10 * time.Second
	firstProbeInterval = 12 * time.Second
	maxProbeInterval   = 10 * time.Minute
)

// credentialProbe distinguishes valid per-host credentials from stale ones by testing them whenever they differ from
// another member's. If all members have the same credentials, it sends no requests.
type credentialProbe struct {
	isRefused func(context.Context) (bool, error) // on error, the previous result is kept

	digests []sharedconf.Digest // all members' digests, as last seen
	tries   int
	next    time.Time
	refused atomic.Uint32 // digest of the rejected credentials
	running sync.WaitGroup
}

// digestToReport returns the digest to report for the credentials, and starts a probe if one is due. It does not block.
func (p *credentialProbe) digestToReport(
	ctx context.Context, own sharedconf.Digest, others []sharedconf.Digest, now time.Time,
) sharedconf.Digest {
	refused := p.refused.Load() == uint32(own)
	if !own.IsHash() || (!refused && !slices.ContainsFunc(others, func(d sharedconf.Digest) bool { return d != own })) {
		return own
	}
	if digests := append(slices.Clone(others), own); !slices.Equal(digests, p.digests) {
		p.digests = digests
		p.tries = 0
		p.next = now
	}
	if !now.Before(p.next) {
		const triesPerInterval = 5
		p.next = now.Add(backoff.Delay(firstProbeInterval, maxProbeInterval, p.tries/triesPerInterval))
		p.tries++
		p.running.Go(func() { p.try(ctx, own) })
	}
	if refused {
		return sharedconf.Refused
	}
	return own
}

func (p *credentialProbe) try(ctx context.Context, own sharedconf.Digest) {
	defer panics.Recover(ctx)
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if refused, err := p.isRefused(ctx); refused {
		p.refused.Store(uint32(own))
	} else if err == nil {
		p.refused.CompareAndSwap(uint32(own), 0)
	}
}

// storeRefusesCredentials makes one request to each repository.
func (m *manager) storeRefusesCredentials(ctx context.Context) (refused bool, probeErr error) {
	refusals := []store.Code{store.BadEnv, store.Credentials, store.Permission}
	settings := m.config().Backup
	for _, name := range settings.Writable() {
		err := tryStore(ctx, settings.Repositories[name].URL, settings.Repositories[name].EnvFile)
		if p, ok := errors.AsType[*store.Problem](err); ok && slices.Contains(refusals, p.Code) {
			return true, nil
		}
		probeErr = errors.Join(probeErr, err)
	}
	return false, probeErr
}

func tryStore(ctx context.Context, url, envFile string) (err error) {
	var options store.Options
	if envFile != "" {
		if options.Env, err = store.ReadEnv(envFile); err != nil {
			return err
		}
	}
	if strings.HasPrefix(url, "file:") { // a folder needs no credentials, and a share that hangs could trap a thread
		return nil
	}
	s, err := store.Open(ctx, url, options)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }()
	for _, err := range s.List(ctx, "probe/") { // nothing has that prefix
		if err != nil {
			return err
		}
	}
	return nil
}
