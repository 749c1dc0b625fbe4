package runner

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"roundtable/backup/runner/startplan"
	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/clock"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
	"roundtable/node/local"
)

// bootstrapFolder is the subfolder of nodedata.StagingFolder for bootstrap data from an archive or a script. For a
// backup, the backup's id is appended to the name.
const bootstrapFolder = "bootstrap"

// The initial and maximum delay between bootstrap attempts.
const (
	bootstrapRetryDelay    = 2 * time.Second
	maxBootstrapRetryDelay = 5 * time.Minute
)

// holdForBootstrap blocks the node's start if it needs a bootstrap. On error the node is assumed to have data.
func (s *starter) holdForBootstrap() (held bool) {
	v, unreadable := s.survey()
	if v.bootstrap == (config.Bootstrap{}) || s.missingMountReason() != "" {
		return false
	}
	f := v.bootstrapFacts()
	if unreadable != nil { // the node may have data; its start reports the error
		f.State = startplan.Good
	}
	swap, unsettled := s.data.Unsettled()
	if unsettled { // a source is already installed, so continue with it
		f.State = startplan.Good
	}
	if _, err := readBootstrapRecord(s.bootstrapPath()); err != nil {
		s.log.Warn("cannot tell whether [bootstrap] has been applied", logkey.Err, err)
		f.Initial.New = false // it may have been applied long ago
	}
	source := startplan.Choose(f).Source
	neverStarted := unsettled && swap.Operation == 0 && !swap.Rescue && !swap.Up
	corrected := f.Initial.New && f.Initial.Source == startplan.Named && swap.Backup != sourceLabel(v.bootstrap)
	if source.IsBootstrap() || (neverStarted && corrected) {
		s.blockStart("its initial data is not ready yet")
		return true
	}
	if unreadable != nil {
		return false
	}
	if source == startplan.OwnState || source == startplan.LocalSnapshot || source == startplan.Replay {
		s.log.Info("the node begins with the data that is there")
	}
	return false
}

// serveBootstraps performs the pending bootstrap. While the node is kept stopped for lack of chain data, it keeps
// checking for a source, since [bootstrap] may be added or the repository may get its first chain snapshot. It also
// starts over when the operator removes an unloadable snapshot from [bootstrap].
func (s *starter) serveBootstraps(ctx context.Context) {
	// A node adopted from an earlier manager may still be using the data to be replaced.
	if (s.startBlocked() && errors.Is(s.node.Supervisor.Stop(ctx), node.ErrClosed)) || ctx.Err() != nil {
		return
	}
	tick := time.NewTicker(s.bootstrapRetryDelay)
	defer tick.Stop()
	var tried config.Bootstrap
	var triedAt time.Time
	for wanted := s.startBlocked(); ; {
		if wanted {
			tried = s.bootstrap(ctx)
			triedAt = s.now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		st := s.node.Supervisor.Status()
		b := s.cfg().Bootstrap
		if b != tried || triedAt.IsZero() {
			s.stopIfWithdrawn(ctx, b)
		}
		// Only a bootstrap from bootstrap.latest can finish without finding any data, so only that one is retried after
		// a delay.
		due := !b.Latest || b != tried || s.now().Sub(triedAt) > maxBootstrapRetryDelay
		wanted = s.startBlocked()
		if !wanted && heldForData(st) && due {
			wanted = s.holdForBootstrap()
		}
	}
}

// stopIfWithdrawn stops the node for a new bootstrap if it keeps failing to load a snapshot that b no longer names.
func (s *starter) stopIfWithdrawn(ctx context.Context, b config.Bootstrap) {
	st := s.node.Supervisor.Status()
	down := st.LastExit != nil && (st.State == node.StateBackoff || st.State == node.StateFailed)
	if !down || !s.node.Changing.TryLock() { // an operation may be repairing the node
		return
	}
	defer s.node.Changing.Unlock()
	swap, unsettled := s.data.Unsettled()
	ofBootstrap := unsettled && swap.Operation == 0 && !swap.Rescue
	if !ofBootstrap || swap.Up || swap.Backup == sourceLabel(b) {
		return
	}
	// nodeos reports a truncated file the same way as a bad option.
	truncated := errors.Is(snapshotfile.Verify(swap.Snapshot), snapshotfile.ErrIncomplete)
	refused := truncated || st.LastExit.Cause == node.CauseBadSnapshot
	// Other failures, such as low memory, may be temporary, so a node with no alternative keeps trying.
	hasAlternative := swap.Snapshot != "" && (swap.HadData || sourceLabel(b) != "")
	if (refused || hasAlternative) && s.node.Supervisor.Stop(ctx) == nil {
		s.blockStart("its initial data is not ready yet")
	}
}

// bootstrap installs the initial data and starts the node. It retries until that works, because the configuration may
// be corrected or the network may recover. The node never starts with other data. It returns the settings of its last
// attempt.
func (s *starter) bootstrap(ctx context.Context) config.Bootstrap {
	reported := ""
	began := s.now()
	pauses := backoff.Backoff{First: s.bootstrapRetryDelay, Max: maxBootstrapRetryDelay}
	for {
		settings := s.cfg()
		tried := settings.Bootstrap
		err := s.tryBootstrap(ctx)
		if ctx.Err() != nil {
			return tried
		}
		s.recordBootstrapMismatch(err)
		if err == nil {
			s.dropFetched()
			s.blockStart("")
			s.node.Changing.Lock()
			s.node.OrderStart()
			s.node.Changing.Unlock()
			return tried
		}
		if errors.Is(err, errNoRepositoryYet) {
			s.blockStart("it waits for a backup repository in config.toml")
			if clock.Sleep(ctx, s.bootstrapRetryDelay) != nil {
				return tried
			}
			continue
		}
		text := err.Error()
		pause := pauses.Next()
		s.blockStart("its initial data could not be installed: %s", text)
		log := s.log
		if defect, found := errors.AsType[defectError](err); found {
			message, advice := hint.Split(defect)
			log = log.With(local.DefectKey, message, local.DefectHintKey, advice)
		}
		log.Error("the node is not started: what it is to begin with could not be put in place",
			logkey.Text, "cannot install the node's initial data", logkey.Err, err,
			"again", pause)
		// A manager that has just started does not know the chain yet, so that error raises no alarm at first.
		if text != reported && (!errors.Is(err, errNoChain) || s.now().Sub(began) > time.Minute) {
			reported = text
			s.alarm("bootstrap", fsm.CauseNodeNotStarted, "the node is not started: "+text)
		}
		// A configuration change cuts the wait short.
		for ; pause > 0 && sameSources(s.cfg(), settings); pause -= s.bootstrapRetryDelay {
			if clock.Sleep(ctx, min(pause, s.bootstrapRetryDelay)) != nil {
				return tried
			}
		}
	}
}

func sameSources(a, b *config.Config) bool {
	return a.Bootstrap == b.Bootstrap && reflect.DeepEqual(a.Backup.Repositories, b.Backup.Repositories)
}

// tryBootstrap installs the best data source, if it comes from [bootstrap].
func (s *starter) tryBootstrap(ctx context.Context) error {
	s.node.Changing.Lock()
	defer s.node.Changing.Unlock()
	if _, err := readBootstrapRecord(s.bootstrapPath()); err != nil {
		return err
	}
	if err := s.checkFolders(ctx); err != nil {
		return err
	}
	// Commit or roll back a pending bootstrap whose source is no longer configured.
	if swap, ok := s.data.Unsettled(); ok && swap.Operation == 0 && swap.Backup != sourceLabel(s.cfg().Bootstrap) {
		finish := s.data.PutBack
		if swap.Up {
			finish = s.data.Settle
		}
		if err := finish(); err != nil {
			return err
		}
	}
	if c, err := s.paths.Contents(); err == nil && c.Empty() {
		s.awaitCatalog(startplan.Missing)
	}
	v, err := s.survey()
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	return s.bootstrapFrom(ctx, v)
}

// checkFolders completes the node's first configuration, and so its folders. It fails if they are empty only because
// the node's data is in others: a bootstrap would replace that data as soon as the operator has put it in place.
func (s *starter) checkFolders(ctx context.Context) error {
	_, err := s.nextProgram(ctx)
	if held, ok := errors.AsType[*node.HeldError](err); ok && held.Cause == node.CauseConfig {
		return err
	}
	return nil // the node's start reports any other error
}

func (s *starter) bootstrapFrom(ctx context.Context, v survey) error {
	plan := startplan.Choose(v.bootstrapFacts())
	if plan.Source.IsBootstrap() {
		data, err := s.fetchInitial(ctx, plan.Source, v)
		if errors.Is(err, errNoLatest) {
			s.log.Info("there is no chain snapshot in the repository yet", "repository", s.repository())
			v.bootstrap.Latest = false
			v.bootstrap.Backup = ""
			v.bootstrap.Snapshot = ""
			return s.bootstrapFrom(ctx, v)
		}
		own, better := v.betterThanFetched(data, err)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case !better && err != nil:
			return err
		case !better:
			return s.install(ctx, plan.Source, data)
		case err != nil:
			s.log.Warn("cannot fetch the source in [bootstrap] again: using a local chain snapshot", logkey.Err, err)
		}
		plan = own
	}
	switch {
	case !v.logs.blocks.Empty():
		s.log.Info("the node begins with the data that is there")
	case plan.Source == startplan.LocalSnapshot:
		tx := s.lock()
		defer s.unlock(tx)
		return s.rebuildMissingState(tx, v.logs.blocks, plan)
	case plan.Source != startplan.Restore:
		s.log.Info("the node begins without data: nothing of what the configuration says applies",
			logkey.Text, "no bootstrap source applies")
	}
	return nil
}

// betterThanFetched reconsiders a source that was fetched only because it might be newer than the node's own snapshots.
// It picks a local snapshot if the source turns out to be older, or could not be fetched.
func (v survey) betterThanFetched(data initialData, failure error) (own startplan.Plan, better bool) {
	f := v.bootstrapFacts()
	f.Initial.Made = time.Time{}
	f.Backup = startplan.Backup{}
	own = startplan.Choose(f)
	if own.Source != startplan.LocalSnapshot || own.Snapshot.Path == v.bootstrap.Snapshot {
		return own, false
	}
	if failure != nil {
		return own, !errors.Is(failure, errNoChain)
	}
	fetched := describeSnapshot(data.snapshot)
	sameChain := !snapshotfile.OfOtherChain(data.snapshot, v.paths.SnapshotChain())
	return own, data.staging == "" && sameChain && fetched.Num != 0 && fetched.Num < own.Snapshot.Block
}
