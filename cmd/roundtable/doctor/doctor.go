// Package doctor checks whether a host and a manager's home are ready for use, either before the first startup or while
// a manager is running. Where possible, it reuses the checks that the manager, init and attach run.
//
// It modifies no existing file in the home and nothing in the cluster. While the node is running, it binds none of the
// member's ports, and starts nodeos only to test the binary on a temporary chain. Read this file first: Examine lists
// the checks in order.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/backup/runner"
	"roundtable/backup/store"
	"roundtable/cmd/roundtable/setup"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/stuck"
	"roundtable/manager"
	"roundtable/node/nodeapi"
	"roundtable/node/update"
)

// Options says what to examine.
type Options struct {
	Home        string          // absolute
	ChainAPI    *nodeapi.Client // used while the member's node is not in sync; may be nil
	Host        Host
	Neighbors   []setup.Neighbor
	Environment Environment
	// Repository tests a backup repository. It returns a Check without a Name, and whether deleting backups there
	// frees space.
	Repository func(ctx context.Context, name string, r config.Repository) (Check, store.DeletionFinding)
}

// requestTimeout limits one request to a manager, a node or a signer.
const requestTimeout = 5 * time.Second

// exam holds the results of the checks so far. Later checks build on earlier ones.
type exam struct {
	Options
	checks []Check

	cfg         *config.Config
	invalidKeys []string // config.toml keys that have a problem

	running bool           // a manager is running in the home
	cluster *wire.Overview // as this or another member sees it; nil if none answered
	manager *client.Client // connected to the member that answered
	skew    skew           // our clock's offset from that member's
	silence error          // why cluster is nil
	jobs    []wire.Job
	jobsErr error // why the cluster's jobs are not known

	nodePreview  *update.Preview // nil if the node's configuration cannot be built
	previewErr   error           // why it cannot be built
	origin       runner.Origin
	originErr    error    // why the node has no data to start from
	dryRunPassed bool     // nodeos started in a dry run
	keys         []string // the signer's public keys
	chain        chainView

	binaryTrusted bool // checkBinaryTrusted has accepted the nodeos binary
}

// Examine runs all checks that apply to the member's role, each within a time limit.
// If ctx is canceled, the report is meaningless.
func Examine(ctx context.Context, o Options) Report {
	e := &exam{Options: o}
	e.runAll(ctx, withoutContext("config", (*exam).checkConfig))
	if e.cfg == nil {
		e.runAll(ctx, withoutContext("permissions", func(e *exam) {
			e.checkAccess([]string{o.Home}, []string{filepath.Join(o.Home, "config.toml")})
		}))
		e.checkFor("other checks", "").unknown("config.toml cannot be read")
		return e.report()
	}
	manager.HideSecrets(e.cfg)
	e.runAll(ctx, step{"manager", networkLimit, func(e *exam, ctx context.Context) {
		e.running = manager.IsRunning(ctx, e.cfg)
		e.fetchOverview(ctx)
		e.checkManager()
	}})
	e.runAll(ctx, step{"config", networkLimit, (*exam).checkEffect})
	if e.cfg.HasNode() {
		e.previewErr = hint.With(stuck.ErrNoAnswer, stuck.Hint) // unless the preview ends in time
		e.runAll(ctx, withoutContext("nodeos config", func(e *exam) { e.previewErr = e.previewStart() }))
	}

	e.runAll(ctx,
		withoutContext("certificate", (*exam).checkCertificate),
		withoutContext("permissions", (*exam).checkPermissions),
		step{"service", fileLimit, (*exam).checkService},
		withoutContext("environment", (*exam).checkEnvironment),
		withoutContext("instances", (*exam).checkNeighbors),
		withoutContext("disk space", (*exam).checkSpace),
		step{"fsync", fileLimit, (*exam).checkFsync},
		withoutContext("stalls", (*exam).checkStalls),
		withoutContext("clock", (*exam).checkClock),
		withoutContext("address", (*exam).checkAddress),
		step{"ports", networkLimit, (*exam).checkPorts},
		step{"members", networkLimit, (*exam).checkMembers},
	)
	if e.cfg.HasNode() {
		e.runAll(ctx,
			step{"nodeos", e.nodeosLimit(), func(e *exam, ctx context.Context) { e.checkNodeos(ctx, e.previewErr) }},
			withoutContext(peersCheck, (*exam).checkPeers),
			withoutContext("other nodeos", (*exam).checkOtherNodes),
			withoutContext("cpu", (*exam).checkCPU),
			step{"chain id", networkLimit, (*exam).checkChain},
		)
		defer e.chain.close()
	}
	if e.cfg.MaySign() {
		e.runAll(ctx,
			step{"signer", fileLimit, (*exam).checkSigner},
			step{"signing key", networkLimit, (*exam).checkSigningKey},
			step{"finalizer", networkLimit, (*exam).checkFinalizer},
		)
	}
	e.runAll(ctx,
		step{"job", networkLimit, (*exam).listJobs},
		step{"job", jobsLimit, (*exam).checkJobs},
		step{"last resort", networkLimit, (*exam).checkLastResort},
	)
	e.checkRepositories(ctx)
	if e.cfg.Manager.Reader {
		e.runAll(ctx, step{"reader store", networkLimit, (*exam).checkReaderStore})
	}
	e.runAll(ctx, step{"checklist", networkLimit, (*exam).checkChecklist}, withoutContext("alerts", (*exam).checkAlerts))
	return e.report()
}

// Validate reads a config.toml as a manager does at startup, and checks the files that it refers to. The configuration
// is nil if the file cannot be parsed. config.Problems unpacks the error.
func Validate(file string) (*config.Config, error) {
	c, err := config.Load(file, os.Environ(), nil)
	if err == nil {
		err = errors.Join(c.Missing(), c.CheckReceivers())
	}
	return c, err
}

func (e *exam) checkConfig() {
	file := filepath.Join(e.Home, "config.toml")
	var err error
	if e.cfg, err = Validate(file); err == nil {
		e.checkFor("config", "").ok("%s is valid", file)
		for _, p := range config.Problems(e.cfg.Warnings()) {
			e.checkFor("config", p.Key).warn(p.Hint, "%s", p.Message)
		}
	}
	for _, p := range config.Problems(err) {
		e.invalidKeys = append(e.invalidKeys, p.Key)
		detail := p.Message
		if p.File != file || p.Key == "" {
			detail = p.File + ": " + detail
		}
		if p.Value != "" && !strings.Contains(detail, strings.Trim(p.Value, `"`)) {
			detail = fmt.Sprintf("%s (it is %s)", detail, p.Value)
		}
		e.checkFor("config", p.Key).fail(p.Hint, "%s", detail)
	}
}

// checkEffect warns of the settings that a start tolerates, and that a reload refuses.
func (e *exam) checkEffect(ctx context.Context) {
	for _, p := range config.Problems(manager.IneffectiveSettings(ctx, e.cfg, e.Host.Now())) {
		e.checkFor("config", p.Key).warn(p.Hint, "%s", p.Message)
	}
}

// skipIfInvalid marks a check as unknown if a key that it needs is invalid.
func (e *exam) skipIfInvalid(l line, keys ...string) bool {
	i := slices.IndexFunc(keys, func(key string) bool { return slices.Contains(e.invalidKeys, key) })
	if i >= 0 {
		l.unknown("it needs a valid %s", keys[i])
	}
	return i >= 0
}

func (e *exam) checkRepositories(ctx context.Context) {
	if !e.cfg.HasNode() {
		return
	}
	for _, name := range e.cfg.Backup.RepositoryNames() {
		e.run(ctx, e.checkFor("repository", name), networkLimit, func(e *exam, ctx context.Context) {
			c, deletionFinding := e.Repository(ctx, name, e.cfg.Backup.Repositories[name])
			e.checkFor("repository", name).add(c.Status, c.Fix, "%s", c.Detail)
			e.reportDeletion(name, deletionFinding)
		})
	}
	if len(e.cfg.Backup.Repositories) == 0 {
		e.checkFor("repository", "").missing("add [backup.repositories.default] to config.toml",
			"none is configured, so this member can neither make nor restore a backup")
	}
}
