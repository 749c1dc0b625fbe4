package update

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/trial"
)

// checkStart checks, concurrently, that a program works with the gate and that it accepts the configuration.
func (u *Updater) checkStart(ctx context.Context, p node.Program, v version, conf configuration) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var dryRun sync.WaitGroup
	var note string
	var rejected error
	dryRun.Go(func() { note, rejected = u.checkConfig(ctx, v, conf) })
	warning, err := u.checkProgram(ctx, p)
	if err != nil {
		cancel()
	}
	dryRun.Wait()
	if warning != "" && note != "" {
		warning += "; "
	}
	return warning + note, cmp.Or(err, rejected)
}

// checkProgram rejects a nodeos binary that does not work with the gate. A program that fails to start during the check
// may just need the node's real configuration, so it passes with a warning, leaving the decision to the first standby's
// health check.
func (u *Updater) checkProgram(ctx context.Context, p node.Program) (warning string, err error) {
	if !u.Config().MaySign() {
		return "", node.CheckLoads(ctx, p)
	}
	switch warnings, err := trial.CheckProgram(ctx, p); {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case errors.Is(err, trial.ErrGateUnsupported), errors.Is(err, trial.ErrCannotRun):
		return "", err
	case err != nil:
		u.Log.Warn("cannot tell whether the gate can sign for the new version", "tag", p.Tag, logkey.Err, err)
		return "not checked against the gate (its dry run failed)", nil
	case len(warnings) > 0:
		warning = strings.Join(warnings, "; ")
		u.Log.Warn("the new program passed its check with warnings", "program", p.Path, logkey.Reason, warning)
		return "warning (see doctor): " + warning, nil
	}
	return "", nil
}

// programCheckResult caches the result of CheckNextProgram for one operation only, since the files may be fixed before
// the next.
type programCheckResult struct {
	operation uint64
	files     program
	warning   string
	err       error
}

// CheckNextProgram checks the program that the node would run if restarted with config. The one that it is already
// running only has to load. A node that is down is not checked, since restarting it risks nothing.
func (u *Updater) CheckNextProgram(ctx context.Context, operation uint64, config string) (warning string, err error) {
	st := u.nodeStatus()
	v, err1 := u.version("")
	conf, err2 := u.configOf(config)
	if err1 != nil || err2 != nil || st.State != node.StateRunning {
		return "", nil //nolint:nilerr // Become reports it
	}
	_, files := u.programs(st)
	if known := u.lastProgramCheck.Load(); known != nil && known.operation == operation && known.files == files {
		return known.warning, known.err
	}
	next := node.Program{
		Tag: v.Tag, Path: cmp.Or(v.Binary, conf.Path), Env: nodeEnv(os.Environ(), conf.Env),
		Home: u.Config().Manager.Home,
	}
	if next.Path == st.Path && !files.differsFrom(u.observeRun().Program) {
		return "", node.CheckLoads(ctx, next)
	}
	if warning, err = u.checkStart(ctx, next, v, conf); ctx.Err() == nil {
		u.lastProgramCheck.Store(&programCheckResult{operation, files, warning, err})
	}
	return warning, err
}

// checkReplacements checks a replaced nodeos binary whenever a restart or rollout of this node begins, until ctx ends.
func (u *Updater) checkReplacements(ctx context.Context) {
	for clock.Sleep(ctx, clock.NextTick(time.Second)) == nil {
		s, known := u.State()
		if !known || !u.Stability().Checks {
			continue
		}
		me := u.Config().Manager.ID
		for _, o := range s.RunningOperations() {
			begins := o.Rolling() && o.Kind != fsm.KindUpgrade && o.Current().Name == fsm.StepValidate
			if begins && slices.Contains(o.Roll.Members, me) {
				_, _ = u.CheckNextProgram(ctx, o.ID, o.Roll.Configs[me]) // the result goes into the report
				u.observeRun()
			}
		}
	}
}

// reportCheck adds the result of CheckNextProgram to a report if the nodeos binary was replaced.
func (u *Updater) reportCheck(report *health.Stability, next program) {
	report.Checks = report.Replaced
	if verdict := u.lastProgramCheck.Load(); report.Checks && verdict != nil && verdict.files == next {
		report.CheckedFor = verdict.operation
		if verdict.err != nil {
			report.Refusal = verdict.err.Error()
		}
	}
}
