package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/backup/runner"
	"roundtable/chain/nodefiles"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/hint"
	"roundtable/internal/security"
	"roundtable/node"
	"roundtable/node/attach"
	"roundtable/node/trial"
	"roundtable/node/update"
)

// previewStart builds the node's configuration and locates its data. checkNodeos reports any error.
func (e *exam) previewStart() error {
	if err := update.CheckVersion(e.cfg); err != nil {
		return err
	}
	start, err := update.PreviewStart(e.cfg)
	if err != nil {
		return err
	}
	e.nodePreview = &start
	e.origin, e.originErr = runner.PreviewOrigin(e.cfg, start.Setup)
	return nil
}

// nodeIsDown reports whether this member is known to have no nodeos process.
func (e *exam) nodeIsDown() bool {
	self, _ := e.self()
	return !e.running || slices.Contains([]string{"stopped", "backoff", "failed"}, self.Node)
}

func (e *exam) checkNodeos(ctx context.Context, previewErr error) {
	program := e.checkFor("nodeos", "")
	settings := e.checkFor("nodeos config", "")
	switch {
	case errors.Is(previewErr, update.ErrNoPreview):
		settings.unknown("%v", previewErr)
	case previewErr != nil && !e.skipIfInvalid(settings, "node.config_template", "node.args", "node.http", "node.p2p"):
		settings.failWith(previewErr, "correct node.config_template, or the file named in the error")
	}
	e.checkSnapshotsFolder(settings)
	switch {
	case !e.nodeIsDown():
		e.checkRunningNodeos(ctx, program, settings)
	case e.nodePreview == nil:
		program.unknown("the configuration is invalid")
	case e.checkBinaryTrusted(program) && e.checkProgram(ctx, program):
		e.dryRun(ctx, settings)
	default:
		settings.unknown("nodeos cannot be run")
	}
	e.checkData(ctx)
	e.checkRecovery(ctx)
}

// checkSnapshotsFolder finds a snapshots-dir that would hold the node back. A dry run uses other folders.
func (e *exam) checkSnapshotsFolder(l line) {
	if e.nodePreview == nil {
		return
	}
	dirs := nodefiles.DirsOf(e.cfg.Node.ConfigDir, e.nodePreview.DataDir, e.nodePreview.Settings())
	if _, err := nodefiles.SnapshotsToCreate(dirs); err != nil {
		l.failWith(err, nodefiles.SnapshotsHint)
	}
}

// checkBinaryTrusted reports whether the nodeos binary exists and no other user could have replaced it.
func (e *exam) checkBinaryTrusted(l line) bool {
	if e.skipIfInvalid(l, "node.path", "manager.home", "node.config_template") {
		return false
	}
	if slices.Contains(e.invalidKeys, "") {
		l.unknown("other users can modify config.toml")
		return false
	}
	open, found := errors.AsType[*security.OpenError](e.cfg.CheckProgram(e.nodePreview.Program.Path))
	if found && strings.Contains(e.nodePreview.Program.Path, "/") {
		l.failWith(open, open.Hint)
		return false
	}
	e.binaryTrusted = true
	return true
}

const programFix = "install a tested nodeos, or correct node.path: see reference/nodeos-versions.md in the manual"

// checkNextProgram checks the binary that the node will run next. A package may have replaced it, or removed a library
// that it needs, and neither harms the running process. It reports whether it has found nothing to say. On error it
// reports that error as a finding, and returns false.
func (e *exam) checkNextProgram(ctx context.Context, l line) bool {
	if e.nodePreview == nil {
		l.unknown("the node's next start cannot be tried without its configuration")
		return false
	}
	if !e.checkBinaryTrusted(l) {
		return false
	}
	p := e.nodePreview.Program
	var warnings []string
	var err error
	if e.cfg.MaySign() {
		warnings, err = e.Host.CheckProgram(ctx, p)
	} else {
		err = trial.CheckRuns(ctx, p)
	}
	switch {
	case errors.Is(err, node.ErrCannotLoad), errors.Is(err, trial.ErrCannotRun):
		l.failWith(fmt.Errorf("the node could not start again: %w", err), programFix)
	case errors.Is(err, trial.ErrGateUnsupported):
		l.warn(programFix, "after its next start, the node would not produce: %v", err)
	case err != nil:
		l.unknown("%v", err)
	}
	warnAboutBinary(l, p.Path, warnings)
	return err == nil && len(warnings) == 0
}

func warnAboutBinary(l line, name string, warnings []string) {
	for _, warning := range warnings {
		l.warn("see reference/nodeos-versions.md in the manual", "%s: %s", name, warning)
	}
}

// checkRunningNodeos checks a live node from its status, since a dry run may need as much memory again.
func (e *exam) checkRunningNodeos(ctx context.Context, program, settings line) {
	self, _ := e.self()
	startsAgain := e.checkNextProgram(ctx, program)
	switch {
	case self.Node != "running":
		program.unknown("the node is starting or stopping, or its manager does not answer")
	case e.cfg.MaySign() && !self.Fit:
		program.warn("roundtable members show "+self.ID, "%s is running, but the member is not fit: %s",
			self.NodeVersion, self.Reason)
	case !startsAgain:
	case e.cfg.MaySign():
		program.ok("%s is running, and the member is fit to sign", self.NodeVersion)
	default:
		program.ok("%s is running", self.NodeVersion)
	}
	switch {
	case e.nodePreview == nil:
	case self.Node != "running" || self.Home == nil:
		settings.unknown("nodeos has not started with this configuration yet")
	case self.Home.Offers != "" && self.Home.Offers != self.Home.RunsConfig:
		settings.unknown("a change is waiting for its rollout, which will try it on a standby first")
	default:
		settings.ok("the node is running with this configuration")
	}
}

// checkProgram reports whether nodeos can run on this host. On error it reports a failure or an unknown result on l,
// never a pass.
func (e *exam) checkProgram(ctx context.Context, l line) bool {
	p := e.nodePreview.Program
	name := p.Path
	// ReadVersion fails for builds that have no version, so rely on the dry runs.
	version, versionErr := node.ReadVersion(ctx, p)
	if versionErr == nil {
		name += " " + version.String()
	}
	if !e.cfg.MaySign() && errors.Is(versionErr, node.ErrCannotLoad) {
		l.failWith(versionErr, programFix)
		return false
	}
	if !e.cfg.MaySign() {
		if versionErr != nil {
			l.unknown("%v", versionErr)
		} else {
			l.ok("%s", name)
		}
		return true
	}
	warnings, err := e.Host.CheckProgram(ctx, p)
	warnAboutBinary(l, name, warnings)
	switch {
	case err == nil && len(warnings) > 0:
	case err == nil:
		l.ok("%s works with the signing gate", name)
	case errors.Is(err, trial.ErrGateUnsupported):
		l.fail(programFix, "%s: %v", name, err)
	case versionErr != nil:
		l.failWith(err, programFix)
		return false
	default:
		l.unknown("%s: %v", name, err)
	}
	return true
}

func (e *exam) dryRun(ctx context.Context, l line) {
	r := attach.Rehearsal{Program: e.nodePreview.Program, Template: e.nodePreview.Template, DataDir: e.nodePreview.DataDir}
	r.Program.Args = e.origin.Args
	if e.cfg.MaySign() {
		r.Producers = e.cfg.Node.Producers
	} else {
		r.Template = node.WithoutDeepMind(r.Template)
	}
	err := e.Host.Rehearse(r, ctx)
	_, refused := errors.AsType[*attach.Problem](err)
	e.dryRunPassed = err == nil
	switch {
	case refused:
		l.failWith(err, "")
	case err != nil:
		l.unknown("dry run of nodeos: %v", err)
	case len(e.nodePreview.Notes) > 0:
		l.ok("nodeos starts with this configuration on an empty chain; overridden: %s",
			strings.Join(e.nodePreview.Notes, "; "))
	default:
		l.ok("nodeos starts with this configuration on an empty chain")
	}
}

const (
	springSnapshotMessage = "%s was made by Spring, and Leap cannot load it"
	leapSnapshotFix       = "use a snapshot made by Leap (version 6), or run Spring"
)

// isSpringSnapshotForLeap reports whether a Leap node would start from a Spring snapshot, which it cannot load.
func (e *exam) isSpringSnapshotForLeap(ctx context.Context) bool {
	file := e.origin.File
	startsFromSnapshot := e.originErr == nil && file != "" && file != e.cfg.Bootstrap.Archive
	if !startsFromSnapshot || !snapshotfile.HoldsSpring(file) {
		return false
	}
	return e.binaryTrusted && node.IsLeap5(ctx, e.nodePreview.Program)
}

func (e *exam) checkData(ctx context.Context) {
	l := e.checkFor("chain data", "")
	o := e.origin
	if e.nodePreview == nil {
		l.unknown("nodeos' configuration is invalid")
		return
	}
	singleStartArgs := slices.DeleteFunc(slices.Clone(o.OneOffs), func(name string) bool {
		return name == "--genesis-json"
	})
	if len(singleStartArgs) > 0 {
		e.checkFor("nodeos config", "").warn("remove it; use [bootstrap] for a node's initial data",
			"node.args has %s, which is meant for a single start", strings.Join(singleStartArgs, " and "))
	}
	self, _ := e.self()
	if self.Node == "running" {
		if err := BootstrapWarning(e.cfg); err != nil {
			message, advice := hint.Split(err)
			l.warn(advice, "%s", message)
		}
		e.checkProgress(ctx, l, self)
		return
	}
	if !e.nodeIsDown() {
		l.unknown("the node is starting or stopping, or its manager does not answer")
		return
	}
	switch user := e.nodePreview.InUse(); {
	case user != "":
		l.fail("stop that nodeos, or bring it into the cluster with roundtable attach", "%s", user)
	case e.originErr != nil:
		message, advice := hint.Split(e.originErr)
		l.fail(cmp.Or(advice, "set a chain snapshot or the genesis in [bootstrap] of config.toml, or copy blocks and "+
			"state into "+e.nodePreview.DataDir), "%s", message)
	case e.isSpringSnapshotForLeap(ctx):
		if o.File == e.cfg.Bootstrap.Snapshot || slices.Contains(o.OneOffs, "--snapshot") {
			l.fail(leapSnapshotFix, springSnapshotMessage, o.Text)
		} else {
			l.warn(leapSnapshotFix, springSnapshotMessage+"; the manager will look for another source", o.Text)
		}
	case o.Dirty:
		l.warn("if it is a copy, stop the source cleanly and copy it again; otherwise the manager tries to recover it",
			"%s was not closed cleanly", o.Text)
	case o.Unseen:
		l.unknown("the node will start from %s, which the manager fetches", o.Text)
	default:
		l.ok("the node will start from %s", o.Text)
	}
	if e.running {
		e.checkFor("node", "").warn("roundtable members show "+self.ID, "its state is %s: %s", self.Node, self.Reason)
	}
}

// checkOtherNodes looks for a nodeos on this host that could produce for our accounts outside of the lease.
func (e *exam) checkOtherNodes() {
	if e.cfg.Cluster.NoProducer {
		return
	}
	l := e.checkFor("other nodeos", "")
	all, hidden, err := e.Host.Nodes()
	before := len(e.checks)
	for _, n := range all {
		names := n.All("producer-name")
		i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(e.cfg.Cluster.Producers, name) })
		if i >= 0 && !n.Managed {
			l.warn("if it is on the same chain, stop it before the cluster takes over, or bring it in with roundtable attach",
				"process %d on this host is set up to produce for %s", n.PID, names[i])
		}
	}
	switch {
	case len(e.checks) > before:
	case err != nil:
		l.unknown("%v", err)
	case hidden > 0:
		l.unknown("another user's nodeos is running on this host, and may produce for the same account")
	default:
		l.ok("none on this host is set up to produce for %s", strings.Join(e.cfg.Cluster.Producers, ", "))
	}
}
