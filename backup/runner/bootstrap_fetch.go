package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/child"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/internal/redact"
	"roundtable/internal/stuck"
)

// initialData is a [bootstrap] source that is ready to install.
type initialData struct {
	label             string
	staging           string // the folder that it was fetched to, if any
	snapshot, genesis string // the file from which nodeos builds the state, if any
	isDataFolder      bool   // staging has been through sortFiles, and snapshot belongs to its blocks
}

var errNoLatest = errors.New("the repository has no chain snapshot")

// errNoRepositoryYet is not a failure: a new member gets its repository after it has joined.
var errNoRepositoryYet = errors.New("bootstrap.latest is set, and no backup repository yet")

// fetchInitial downloads and checks a [bootstrap] source.
func (s *starter) fetchInitial(ctx context.Context, source startplan.Source, v survey) (data initialData, err error) {
	b := v.bootstrap
	data.label = bootstrapLabel(source, b)
	staging := s.paths.Data(nodedata.StagingFolder, bootstrapFolder)
	download := s.paths.Data(nodedata.StagingFolder, downloadFolder)
	switch id := cmp.Or(b.Backup, b.Snapshot); {
	case source == startplan.Named && v.needsArchiveWithSnapshot():
		s.dropFetched(download, staging)
		data.isDataFolder = true
		if data.staging, err = s.unpacker.archive(ctx, b, staging); err != nil {
			return data, err
		}
		data.snapshot, err = s.unpacker.chainSnapshot(ctx, b)
	case source == startplan.Named && b.Backup == "" && b.SnapshotFile():
		s.dropFetched(download)
		data.snapshot, err = s.unpacker.chainSnapshot(ctx, b)
	case source == startplan.Named:
		if err := s.checkBootstrapBackup(id); err != nil {
			return data, err
		}
		data.staging, data.snapshot, err = s.bootstrapBackup(ctx, id, b.Backup == "")
	case source == startplan.Latest:
		if id, err = s.latestSnapshotID(ctx); err != nil || id == "" {
			return data, cmp.Or(err, errNoLatest)
		}
		data.label = "chain snapshot " + id
		data.staging, data.snapshot, err = s.bootstrapBackup(ctx, id, true)
	case source == startplan.Archive:
		s.dropFetched(download, staging)
		data.isDataFolder = true
		data.staging, err = s.unpacker.archive(ctx, b, staging)
	case source == startplan.Script:
		s.dropFetched()
		data.isDataFolder = true
		data.staging, err = s.runScript(ctx, b.Script, staging)
	default:
		if err := redact.CheckPath(b.Genesis); err != nil {
			return data, hint.With(fmt.Errorf("bootstrap.genesis: %w", err), "specify a file on this host, not a URL")
		}
		data.genesis = b.Genesis
	}
	return data, err
}

// needsArchiveWithSnapshot reports whether [bootstrap] names the blocks and their snapshot separately, and the node has
// no logs of its own.
func (v survey) needsArchiveWithSnapshot() bool {
	b := v.bootstrap
	return b.Archive != "" && b.Backup == "" && b.SnapshotFile() && v.logs.blocks.Empty() && !v.logs.Kept()
}

// dropFetched deletes what attempts to bootstrap have left behind, except the given folders and the one
// that an uncommitted swap uses. No such attempt may be running.
func (s *starter) dropFetched(keep ...string) {
	swap, unsettled := s.data.Unsettled()
	if !unsettled { // a restore may be writing it
		if err := s.data.DropPartialBootSnapshot(); err != nil {
			s.log.Warn("cannot delete an unused download", logkey.Err, err)
		}
	}
	for _, name := range nodedata.Subfolders(s.paths.Data(nodedata.StagingFolder)) {
		path := s.paths.Data(nodedata.StagingFolder, name)
		ofBootstrap := name == downloadFolder || name == bootstrapFolder || strings.HasPrefix(name, bootstrapFolder+"-")
		ofOperation := !fsutil.IsMissing(s.paths.Journal(operationsFolder, name))
		if !ofBootstrap || ofOperation || slices.Contains(keep, path) || fsutil.InsideByName(path, swap.Staging) {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			s.log.Warn("cannot delete an unused download", logkey.Err, err)
		}
	}
}

var errNoChain = hint.New("the cluster's chain is not known yet", "a majority of the members must be reachable")

// chain returns the cluster's chain ID, or "" if it has none yet. It fails if the cluster's state is unknown.
func (s *starter) chain() (string, error) {
	state, ok := s.clusterState()
	if !ok {
		return "", errNoChain
	}
	return state.Cluster.ChainID, nil
}

// bootstrapBackup fetches a backup from the default repository. It needs the cluster's state for the manifest's
// checksum; for a backup that is not in the catalog, it trusts the repository.
func (s *starter) bootstrapBackup(ctx context.Context, id string, snapshot bool) (staging, file string, err error) {
	chain, err := s.chain()
	if err != nil {
		return "", "", err
	}
	if state, _ := s.clusterState(); state.Backups[id].Of.Manifest == "" {
		s.log.Warn("this backup is not in the cluster's catalog: trusting the repository's copy", "backup", id)
	}
	staging = s.paths.Data(nodedata.StagingFolder, bootstrapFolder+"-"+id) // prefixed, so that Forget leaves it alone
	s.dropFetched(staging)
	info, err := s.repos.fetch(ctx, s.repository(), id, chain, staging, func(percent int, text string) {
		s.log.Debug("fetching the backup that the node starts from", "percent", percent, "text", text)
	})
	if err != nil {
		return "", "", err
	}
	if snapshot && info.Meta.Kind != fsm.CopiesSnapshot {
		return "", "", hint.With(fmt.Errorf("backup %s is a data backup, not a chain snapshot", id),
			"use bootstrap.backup instead")
	}
	file, err = fetchedSnapshot(staging, info.Meta.Kind)
	return staging, file, err
}

// hadBackup reports whether the catalogue lists a finished backup in a repository, including one awaiting deletion. If
// so, the repository cannot be empty.
func hadBackup(s *fsm.State, repository string) bool {
	for _, b := range s.Backups {
		if b.Repository == repository && (b.State == fsm.BackupDone || b.State == fsm.BackupDamaged || b.Of.Manifest != "") {
			return true
		}
	}
	return false
}

// repository returns the repository to bootstrap from, preferring a read-only one, which belongs to another cluster.
func (s *starter) repository() string {
	b := s.cfg().Backup
	for _, name := range b.RepositoryNames() {
		if b.Repositories[name].ReadOnly {
			return name
		}
	}
	return b.Repository
}

// latestSnapshotID finds the newest chain snapshot of the cluster's chain; "" if there is none. The catalog is
// authoritative. The repository is listed only if the catalog has no backup from it, as in a new cluster.
func (s *starter) latestSnapshotID(ctx context.Context) (string, error) {
	l, _ := readLogs(s.paths) // a node without blocks may still have state history or traces
	chain, err := s.chain()
	if err != nil {
		return "", err
	}
	repository := s.repository()
	if repository == "" {
		return "", errNoRepositoryYet
	}
	state, _ := s.clusterState()
	if hadBackup(state, repository) {
		best, _ := operations.BestBackup(state, func(b fsm.Backup) bool {
			sameChain := chain == "" || b.Of.ChainID == chain
			return b.Repository == repository && b.Copies == fsm.CopiesSnapshot && sameChain && l.accepts(b)
		}, func(fsm.Backup) bool { return false })
		return best.ID, nil
	}
	all, _, err := s.repos.list(ctx, repository, false, false, nil)
	if err != nil {
		return "", err
	}
	all = slices.DeleteFunc(all, func(i backup.Info) bool {
		return i.Meta.Kind != fsm.CopiesSnapshot || (chain != "" && i.Meta.ChainID != chain)
	})
	for _, i := range all {
		if i.Meta.ChainID != all[0].Meta.ChainID {
			return "", hint.With(fmt.Errorf("repository %q has snapshots of more than one chain, "+
				"and the cluster has no chain id yet", repository), "set bootstrap.snapshot to a backup's id")
		}
	}
	slices.SortFunc(all, func(a, b backup.Info) int {
		return cmp.Or(cmp.Compare(b.Meta.Head, a.Meta.Head), cmp.Compare(b.Meta.Created, a.Meta.Created))
	})
	for _, i := range all {
		refused, err := s.repos.prove(ctx, []fsm.Backup{foundBackup(i, repository)}, nil)
		if err != nil || refused[0] == nil {
			return i.ID, err
		}
		s.log.Warn("a chain snapshot in the repository is not used", "backup", i.ID, logkey.Err, refused[0])
	}
	return "", nil
}

// maxScriptTime limits a bootstrap.script that keeps writing.
const maxScriptTime = 30 * 24 * time.Hour

var errScriptIdle = errors.New("it wrote nothing")

// untilIdle returns a context that ends with errScriptIdle once nothing below a folder has changed for at least limit.
func untilIdle(ctx context.Context, limit time.Duration, dir string) (context.Context, context.CancelFunc) {
	seen := nodedata.Fingerprint(dir)
	return stuck.WithHangTimeout(ctx, limit, errScriptIdle, func() time.Duration {
		before := seen
		seen = nodedata.Fingerprint(dir)
		if seen != before {
			return 0
		}
		return limit
	})
}

// runScript runs bootstrap.script to fill the staging folder.
func (s *starter) runScript(ctx context.Context, script, staging string) (string, error) {
	if err := s.cfg().CheckProgram(script); err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	if err := errors.Join(os.RemoveAll(staging), os.MkdirAll(staging, 0o755)); err != nil { // the mode that nodeos uses
		return "", err
	}
	c := s.cfg()
	chain, _ := s.chain()
	ctx, stop := context.WithTimeout(ctx, maxScriptTime) // or the short limit of a hook would apply
	defer stop()
	ctx, cancel := untilIdle(ctx, c.Backup.StepLimit.D(), staging)
	defer cancel()
	_, err := child.Hook{Path: script, Log: s.log, Env: []string{
		"ROUNDTABLE_FOLDER=" + staging, "ROUNDTABLE_MEMBER=" + c.Manager.ID, "ROUNDTABLE_HOME=" + c.Manager.Home,
		"ROUNDTABLE_DATA=" + c.Node.DataDir,
		"ROUNDTABLE_CHAIN_ID=" + chain,
	}}.Run(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errScriptIdle) {
		err = hint.With(fmt.Errorf("%w for %s: %w", errScriptIdle, c.Backup.StepLimit, err),
			"let it write its files to $ROUNDTABLE_FOLDER, or raise backup.step_limit")
	}
	if err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	s.log.Info("bootstrap.script has run", "script", script)
	dir, err := s.unpacker.sortFiles(ctx, staging)
	if err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	return dir, nil
}
