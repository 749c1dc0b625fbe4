package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/source"
)

func (s *starter) program(ctx context.Context) (node.Program, error) {
	if s.node.Supervisor != nil { // follow may not have seen the last exit yet
		s.withdrawUnusedReplay(s.node.Supervisor.Status().LastExit)
	}
	p, err := s.nextProgram(ctx)
	if err != nil {
		return p, err
	}
	if err := s.checkMounts(); err != nil {
		return p, err
	}
	_, oneOffArgs := splitOneOffs(withFilesInHome(s.cfg().Manager.Home, p.Args))
	s.rememberOneOffs(oneOffArgs) // also done here, since launch is not called for an adopted node
	id := s.identify(p)
	leap5, versionErr := node.DetectLeap5(ctx, p)
	tx := s.lock()
	defer s.unlock(tx)
	if id != s.failedProgram { // another version may be able to load different snapshots
		s.failedSnapshots = nil
		s.failedProgram = id
		s.leap5 = false
	}
	if versionErr != nil { // a start depends on the version, but a running node can still be adopted
		p.Launch = func(node.Layout, []string) ([]string, error) { return nil, versionErr }
		return p, s.mayStart(tx)
	}
	p.Launch = s.launch
	s.leap5 = leap5
	return p, s.mayStart(tx)
}

// mayStart returns an error while the node's data is not in place.
func (s *starter) mayStart(tx nodedata.Tx) error {
	if s.blockedReason != "" {
		return fmt.Errorf("the node is not started: %s", s.blockedReason)
	}
	return tx.UndoInterrupted()
}

// launch prepares the node's data for a start and returns nodeos' arguments.
func (s *starter) launch(l node.Layout, args []string) ([]string, error) {
	if err := s.checkMounts(); err != nil { // again, since config.ini has just been written
		return nil, err
	}
	plain, oneOffArgs := splitOneOffs(withFilesInHome(s.cfg().Manager.Home, args))
	s.rememberOneOffs(oneOffArgs)
	if c, err := l.Holds(); err == nil && !c.Memory {
		s.awaitCatalog(startplan.Missing)
	}
	dataArgs, err := s.launchArgs()
	if err != nil || len(dataArgs) > 0 {
		if err == nil && oneOffArgs.has(optSnapshot) && !slices.Contains(dataArgs, oneOffArgs.path(optSnapshot)) {
			s.log.Warn("omitting a one-off option", "option", optSnapshot,
				logkey.Reason,
				"another source takes precedence; to use this one, run roundtable backup restore --snapshot")
		}
		return slices.Concat(plain, dataArgs), err
	}
	c, err := l.Holds()
	if err != nil {
		return nil, err
	}
	if oneOffArgs, err = s.applicableOneOffs(oneOffArgs, c); err != nil {
		return nil, err
	}
	if c.Empty() && !oneOffArgs.has(optSnapshot) && !oneOffArgs.has(optGenesis) {
		return nil, s.awaitSource(l)
	}
	return slices.Concat(plain, oneOffArgs.args()), nil
}

// launchArgs returns the arguments that newly installed data needs at the next start, or an error if the node must not
// start. A node initialized from a chain snapshot reloads it on every attempt until a start succeeds, and again if it
// is killed before the new data is committed (see nodedata.Swap), because a plain start would fail and there are too
// few blocks for a replay (fact 19). Leftovers from the previous attempt are removed.
func (s *starter) launchArgs() ([]string, error) {
	tx := s.lock()
	defer s.unlock(tx)
	if err := s.mayStart(tx); err != nil {
		return nil, err
	}
	if err := s.provideState(tx); err != nil {
		return nil, err
	}
	swap, ok := tx.Unsettled()
	if !ok || (swap.Snapshot == "" && (swap.Up || swap.Genesis == "")) {
		return nil, nil
	}
	c, err := s.paths.Contents()
	if swap.Genesis != "" {
		args := []string{"--genesis-json", swap.Genesis}
		if err != nil || c.Last > 1 || c.Unindexed {
			return args, nil // nodeos will report the problem
		}
		return args, tx.StartOver() // a failed first start leaves a state that no later start can load (fact 56)
	}
	if swap.Up && (err != nil || c.Clean()) {
		return nil, nil
	}
	if swap.Rescue && swap.Snapshot == s.cfg().Bootstrap.Snapshot {
		if err := s.verifyConfiguredSnapshot(); err != nil {
			s.failedSnapshots.add(s.now(), []string{swap.Snapshot})
			return nil, errors.Join(err, tx.Revert()) // the next start chooses another source
		}
	}
	return []string{"--snapshot", swap.Snapshot}, tx.StartOver()
}

// verifyConfiguredSnapshot compares the file in bootstrap.snapshot with its checksum, if it has one. A rescue takes that
// file like any other on this host, so no bootstrap may have checked its present content.
func (s *starter) verifyConfiguredSnapshot() error {
	b := s.cfg().Bootstrap
	from, err := source.Parse(b.Snapshot, b.SnapshotSHA256())
	if err == nil {
		t := &source.Transfer{From: from, SumBy: "configuration", Report: func(int64, int64, string) {}}
		_, err = t.Run(context.Background(), func() (string, error) { return b.Snapshot, nil })
	}
	if err != nil {
		return fmt.Errorf("bootstrap.snapshot: %w", err)
	}
	return nil
}

// provideState starts rebuilding a missing state, or blocks the start until a data source is available.
func (s *starter) provideState(tx nodedata.Tx) error {
	swap, unsettled := tx.Unsettled()
	if unsettled && !isBootstrapOfData(swap) {
		return nil
	}
	if unsettled {
		if err := s.installStagedSnapshots(swap); err != nil {
			return err
		}
	}
	v, err := s.surveyLocked()
	if err != nil || v.state() == startplan.Good {
		return nil //nolint:nilerr // nodeos will report the problem
	}
	if unsettled { // the source has blocks, but no state
		if err := s.commitBootstrap(tx, swap); err != nil {
			return err
		}
		if plan, found := v.planKeepingLog(); found {
			return s.rebuildMissingState(tx, v.logs.blocks, plan)
		}
	}
	plan := startplan.Choose(v.facts(v.state()))
	if plan.Source == startplan.LocalSnapshot {
		return s.rebuildMissingState(tx, v.logs.blocks, plan)
	}
	s.warnOfUnusedSnapshots(v.unusedSnapshotsReason())
	if v.mustWait(plan) {
		return s.awaitSource(v.logs.layout)
	}
	return nil
}
