package manager

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node/keeper"
)

// A reload ends a working manager, so whatever its successor would refuse must be found before. config.Load checks what
// the file says. The checks here go on from there: they open what it names, and compare it with what the home has stored.

// PreflightReason is the reason for which a configuration is checked.
type PreflightReason int

// The occasions.
const (
	AtStart       PreflightReason = iota // the home is locked by this process
	AtConfigCheck                        // by a command, which may lack the service's privileges
	AtReload                             // by the keeper, before it ends the running manager
)

// startRule says what a start does with a check. The other occasions refuse every problem.
type startRule int

const (
	stopsStart   startRule = iota
	warnsAtStart           // a home that ran with the setting must still open
	// The start does the real thing, such as binding the port. It fails there, or raises an alert until that is fixed.
	triedAtStart
)

// checks is the one list of what a configuration must pass, beyond config.Load.
var checks = []struct {
	run     func(*preflight, context.Context) error
	atStart startRule
}{
	{(*preflight).checkStored, warnsAtStart},
	{(*preflight).checkEffect, warnsAtStart},
	{(*preflight).checkHome, triedAtStart},
	{(*preflight).checkClusterVersion, triedAtStart},
	{(*preflight).checkAdvertised, stopsStart},
	{(*preflight).checkAddresses, triedAtStart},
	{(*preflight).checkSigner, stopsStart},
	{(*preflight).checkFinalizerKey, stopsStart},
	{(*preflight).checkTLS, stopsStart},
	{(*preflight).checkReaderCertificate, triedAtStart},
	{(*preflight).checkPageCertificate, triedAtStart},
	{(*preflight).checkOptionalFiles, triedAtStart},
	{(*preflight).checkNode, triedAtStart},
}

// Findings are what Preflight has to say besides its refusals.
type Findings struct {
	Doubts     []*config.Problem // what a manager may yet accept
	NotChecked []string
}

// preflight is one run of the checks.
type preflight struct {
	Findings
	cfg      *config.Config
	occasion PreflightReason
	now      time.Time
	running  bool         // another process is the home's manager
	last     *startRecord // nil if the home has none
	stored   storedFacts  // set by checkStored
}

func newPreflight(ctx context.Context, c *config.Config, occasion PreflightReason, now time.Time) *preflight {
	running := occasion != AtStart && IsRunning(ctx, c)
	return &preflight{cfg: c, occasion: occasion, now: now, running: running, last: readStartRecord(c)}
}

// Preflight returns why a manager could not start with a valid configuration, or why a setting would not take effect.
// config.Problems unpacks the error. It changes nothing.
func Preflight(ctx context.Context, c *config.Config, occasion PreflightReason, now time.Time) (Findings, error) {
	p := newPreflight(ctx, c, occasion, now)
	var refusals []error
	for _, check := range checks {
		refusals = append(refusals, check.run(p, ctx))
	}
	return p.Findings, errors.Join(refusals...)
}

// IneffectiveSettings returns those problems of Preflight of which a start only warns.
func IneffectiveSettings(ctx context.Context, c *config.Config, now time.Time) error {
	p := newPreflight(ctx, c, AtConfigCheck, now)
	var found []error
	for _, check := range checks {
		if check.atStart == warnsAtStart {
			found = append(found, check.run(p, ctx))
		}
	}
	return errors.Join(found...)
}

// checkConfig runs the checks at a start, and records what the home starts with.
func (m *manager) checkConfig(ctx context.Context) error {
	c := m.cfg
	if err := c.OpenVolume(); err != nil {
		m.log.Warn("the home is a volume that other users of this machine can change", logkey.Err, err, "hint",
			"on a host with other users: chmod go-w "+hint.Quote(c.Manager.Home))
	}
	p := newPreflight(ctx, c, AtStart, m.clock.Now())
	for _, check := range checks {
		switch check.atStart {
		case stopsStart:
			if err := check.run(p, ctx); err != nil {
				return err
			}
		case warnsAtStart:
			for _, problem := range config.Problems(check.run(p, ctx)) {
				m.log.Warn("a setting cannot take effect, and a reload will refuse it", logkey.Err, problem, "hint", problem.Hint)
			}
		case triedAtStart:
		}
	}
	for _, doubt := range p.Doubts {
		m.log.Warn("a setting may not do what you intend", logkey.Err, doubt, "hint", doubt.Hint)
	}
	m.clusterName = p.clusterName()
	m.startRecord = p.nextRecord()
	if m.isolationErr != nil {
		return nil //nolint:nilerr // the manager starts without its raft folder, and reports why
	}
	if err := m.startRecord.write(c); err != nil {
		m.log.Warn("cannot record the settings of this start", logkey.Err, err)
	}
	return nil
}

// checkChange returns the problems for which a running manager refuses a changed config.toml.
func (m *manager) checkChange(c *config.Config) error {
	state, _ := m.cluster.View()
	stored := storedFacts{member: m.cfg.Manager.ID, cluster: state.Cluster, lastName: m.clusterName}
	return errors.Join(stored.check(c, m.startRecord.Founding), c.Ineffective())
}

func (p *preflight) checkEffect(context.Context) error { return p.cfg.Ineffective() }

// checkHome refuses a home in which the next manager could not go on.
func (p *preflight) checkHome(context.Context) error {
	c := p.cfg
	if dir := configDir(c); p.occasion == AtReload && keeper.HasSocket(dir) && !fsutil.SamePath(dir, c.Manager.Home) {
		return &config.Problem{
			File: c.File(), Key: "manager.home", Value: c.Manager.Home, Message: "the service runs in " + dir,
			Hint: "remove this key; to move a home, stop the service first",
		}
	}
	isRelay := c.Cluster.NoProducer && c.HasNode() && !c.Manager.Reader // see isolate
	if p.running || isRelay || !hasStarted(c) {
		return nil
	}
	return p.problem("manager.home", CheckRaftFolder(c), "check the permissions of "+c.RaftDir())
}

// problem blames a key for an error; nil stays nil. advice is used if the error has no hint.
func (p *preflight) problem(key string, err error, advice string) error {
	if err == nil {
		return nil
	}
	message, own := hint.Split(err)
	return &config.Problem{File: cmp.Or(p.cfg.File(), "configuration"), Key: key, Message: message, Hint: cmp.Or(own, advice)}
}

func joinProblems(list []*config.Problem) error {
	var all []error
	for _, problem := range list {
		all = append(all, problem)
	}
	return errors.Join(all...)
}

func configDir(c *config.Config) string { return filepath.Dir(c.File()) }
