package nodebackup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/clock"
	"roundtable/cluster/control/operations"
	"roundtable/config"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/internal/snapshotfile"
	"roundtable/logkey"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/node"
)

// bootFolder is the folder in nodedata.StagingFolder for bootstrap data from an archive or a script; a backup's folder
// also has its id as a suffix.
const bootFolder = "bootstrap"

// The first and the longest delay between attempts to bootstrap.
const (
	bootPause    = 2 * time.Second
	maxBootPause = 5 * time.Minute
)

// bootRecord is HOME/backup/bootstrap.json: the bootstrap sources that were applied and with which the node came up.
type bootRecord struct {
	Applied []string `json:"applied"`
}

// pending reports whether the named backup or chain snapshot is to be applied. Each name replaces a node's data only
// once. An empty node has nothing to lose, so it uses the source again, unless that is gone or a newer one is wanted.
func (r bootRecord) pending(b config.Bootstrap, data node.Contents) bool {
	label := sourceLabel(b)
	gone := b.Backup == "" && filepath.IsAbs(b.Snapshot) && !nodedata.Exists(b.Snapshot)
	return label != "" && (!slices.Contains(r.Applied, label) || data.Empty() && !gone && !b.Latest)
}

func (s *starter) bootPath() string { return s.paths.Journal("bootstrap.json") }

// readJSON reads a file into v, which stays as it is if there is no such file.
func readJSON(path string, v any) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func readBootRecord(path string) (b bootRecord, err error) {
	err = readJSON(path, &b)
	if errors.Is(err, fs.ErrPermission) {
		return b, hint.With(err, "the home's owner must be able to read this file")
	}
	return b, hint.With(err, "remove bootstrap.snapshot and bootstrap.backup from config.toml, and only then delete "+
		"this file; otherwise they replace the node's data again")
}

// bootApplied records that the node came up with a source, so that it is not applied again.
func (s *starter) bootApplied(label string) error {
	b, err := readBootRecord(s.bootPath())
	if err != nil || slices.Contains(b.Applied, label) {
		return err
	}
	b.Applied = append(b.Applied, label)
	text, _ := json.MarshalIndent(b, "", "  ") // cannot fail
	if err := durable.Write(s.bootPath(), append(text, '\n')); err != nil {
		return err
	}
	s.step("note the bootstrap")
	return nil
}

// sourceLabel is the label under which the configured source is recorded; "" if none is configured.
func sourceLabel(b config.Bootstrap) string {
	switch {
	case b.Backup != "":
		return "backup " + b.Backup
	case b.Snapshot != "":
		return "chain snapshot " + redacted(b.Snapshot)
	}
	return ""
}

// wantsBootstrap implements Runner.WantsBootstrap.
func (s *starter) wantsBootstrap() bool {
	c := s.cfg()
	b := c.Bootstrap
	if b == (config.Bootstrap{}) {
		return false
	}
	swap, unsettled := s.data.Unsettled()
	known, err := readBootRecord(s.bootPath())
	label := sourceLabel(b)
	done := slices.Contains(known.Applied, label) || unsettled && swap.Operation == 0 && swap.Backup == label
	if err != nil { // the source may have been applied long ago, so a node that has data keeps it
		s.log.Warn("cannot tell whether [bootstrap] has been applied", logkey.Err, err)
	} else if label != "" && !done {
		s.blockStart("its initial data is not ready yet")
		return true
	}
	holds, err := node.LayoutOf(c.Node.ConfigDir, c.Node.DataDir, c.Node.Args).Holds()
	if unsettled || err == nil && !holds.Empty() {
		s.log.Info("the node begins with the data that is there")
		return false
	}
	s.blockStart("its initial data is not ready yet")
	return true
}

// serveBootstraps performs the bootstrap that the node waits for, and later ones while the node is held back for lack
// of a chain: [bootstrap] may be written meanwhile, or the repository may get its first chain snapshot. It also
// starts over when the operator withdraws a snapshot that nodeos cannot load.
func (s *starter) serveBootstraps(ctx context.Context) {
	// An earlier manager's node may still use the data that a bootstrap replaces.
	if s.startBlocked() && errors.Is(s.node.Supervisor.Stop(ctx), node.ErrClosed) || ctx.Err() != nil {
		return
	}
	tick := time.NewTicker(s.pause)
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
		st, b := s.node.Supervisor.Status(), s.cfg().Bootstrap
		if b != tried || triedAt.IsZero() {
			s.stopIfWithdrawn(ctx, b)
		}
		held := st.State == node.StateBackoff && st.LastExit != nil && st.LastExit.Cause == node.CauseNoChain
		wanted = s.startBlocked() || held && (b != tried || s.now().Sub(triedAt) > maxBootPause) && s.wantsBootstrap()
	}
}

// stopIfWithdrawn leaves the node to the next bootstrap if it keeps failing on a snapshot that b no longer names.
func (s *starter) stopIfWithdrawn(ctx context.Context, b config.Bootstrap) {
	st := s.node.Supervisor.Status()
	down := st.LastExit != nil && (st.State == node.StateBackoff || st.State == node.StateFailed)
	if !down || !s.node.Changing.TryLock() { // an operation may be repairing the node
		return
	}
	defer s.node.Changing.Unlock()
	swap, unsettled := s.data.Unsettled()
	if !unsettled || swap.Operation != 0 || swap.Rescue || swap.Up || swap.Backup == sourceLabel(b) {
		return
	}
	// nodeos reports a truncated file like a wrong option.
	truncated := errors.Is(snapshotfile.Verify(swap.Snapshot), snapshotfile.ErrIncomplete)
	refused := truncated || st.LastExit.Cause == node.CauseBadSnapshot
	// Any other failure, such as a lack of memory, may pass, so a node with nothing else keeps trying.
	hasAlternative := swap.Snapshot != "" && (swap.HadData || sourceLabel(b) != "")
	if (refused || hasAlternative) && s.node.Supervisor.Stop(ctx) == nil {
		s.blockStart("its initial data is not ready yet")
	}
}

// bootstrap puts the first data in place and starts the node. It retries until that works, because the configuration
// may be corrected or the network may recover. The node never starts with other data. It returns the settings of its
// last attempt.
func (s *starter) bootstrap(ctx context.Context) config.Bootstrap {
	reported, began := "", s.now()
	pauses := backoff.Backoff{First: s.pause, Max: maxBootPause}
	for {
		tried := s.cfg().Bootstrap
		err := s.boot(ctx)
		if ctx.Err() != nil {
			return tried
		}
		s.noteBootMisfit(err)
		if err == nil {
			s.blockStart("")
			s.node.Changing.Lock()
			s.node.OrderStart()
			s.node.Changing.Unlock()
			return tried
		}
		text, pause := err.Error(), pauses.Next()
		s.blockStart("its initial data could not be installed: %s", text)
		s.log.Error("the node is not started: what it is to begin with could not be put in place",
			logkey.Text, "cannot install the node's initial data", logkey.Err, err,
			"again", pause)
		// A new manager does not know the chain yet.
		if text != reported && (!errors.Is(err, errNoChain) || s.now().Sub(began) > time.Minute) {
			reported = text
			s.alarm("bootstrap", fsm.CauseNodeNotStarted, "the node is not started: "+text)
		}
		for ; pause > 0 && s.cfg().Bootstrap == tried; pause -= s.pause { // a correction does not wait
			if clock.Sleep(ctx, min(pause, s.pause)) != nil {
				return tried
			}
		}
	}
}

// boot performs the first bootstrap that applies.
func (s *starter) boot(ctx context.Context) error {
	s.node.Changing.Lock()
	defer s.node.Changing.Unlock()
	b := s.cfg().Bootstrap
	label := sourceLabel(b)
	known, err := readBootRecord(s.bootPath())
	if err != nil {
		return err
	}
	begin := func(why, staging, snapshot, genesis string) error {
		if l, _ := readLogs(s.paths); l.Kept() { // after an error, no snapshot fits
			return s.bootOnHistory(l, label, staging, snapshot)
		}
		s.log.Info("the node begins anew", "from", label, logkey.Reason, why)
		return s.data.Replace(0, label, staging, snapshot, genesis)
	}
	// The configuration names another source.
	if swap, ok := s.data.Unsettled(); ok && swap.Operation == 0 && swap.Backup != label {
		end := s.data.PutBack
		if swap.Up {
			end = s.data.Settle
		}
		if err := end(); err != nil {
			return err
		}
	}
	holds, err := s.paths.Contents()
	if err != nil {
		return err
	}
	if known.pending(b, holds) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if b.Backup == "" && b.SnapshotFile() {
			file, err := s.unpacker.chainSnapshot(ctx, b)
			if err != nil {
				return err
			}
			return begin("bootstrap.snapshot is set", "", file, "")
		}
		if err := s.checkBootBackup(cmp.Or(b.Backup, b.Snapshot)); err != nil {
			return err
		}
		staging, snapshot, err := s.bootBackup(ctx, cmp.Or(b.Backup, b.Snapshot), b.Backup == "")
		if err != nil {
			return err
		}
		return begin("[bootstrap] names this backup", staging, snapshot, "")
	}
	if !holds.Empty() {
		s.log.Info("the node begins with the data that is there")
		return nil
	}
	if b.Latest {
		id, err := s.latest(ctx)
		if err != nil {
			return err
		}
		if id != "" {
			staging, snapshot, err := s.bootBackup(ctx, id, true)
			if err != nil {
				return err
			}
			label = "chain snapshot " + id
			return begin("bootstrap.latest is set, and the node has no data", staging, snapshot, "")
		}
		s.log.Info("there is no chain snapshot in the repository yet", "repository", s.repository())
	}
	staging := s.paths.Data(nodedata.StagingFolder, bootFolder)
	switch {
	case b.Archive != "":
		label = "archive " + redacted(b.Archive)
		if staging, err = s.unpacker.archive(ctx, b, staging); err != nil {
			return err
		}
		return begin("bootstrap.archive is set, and the node has no data", staging, "", "")
	case b.Script != "":
		if staging, err = s.script(ctx, b.Script, staging); err != nil {
			return err
		}
		label = "script " + b.Script
		return begin("bootstrap.script is set, and the node has no data", staging, "", "")
	case b.Genesis != "":
		label = "genesis " + b.Genesis
		if err := redact.CheckPath(b.Genesis); err != nil {
			return hint.With(fmt.Errorf("bootstrap.genesis: %w", err), "name a file on this host, not a URL")
		}
		return begin("bootstrap.genesis is set, and no other source applies", "", "", b.Genesis)
	}
	s.log.Info("the node begins without data: nothing of what the configuration says applies",
		logkey.Text, "no bootstrap source applies")
	return nil
}

var errNoChain = hint.New("the cluster's chain is not known yet", "a majority of the members must be reachable")

// chain is the cluster's chain id, "" if it has none yet. It fails if the cluster's state is unknown.
func (s *starter) chain() (string, error) {
	state, ok := s.clusterState()
	if !ok {
		return "", errNoChain
	}
	return state.Cluster.ChainID, nil
}

// bootBackup fetches a backup from the default repository. It waits for the cluster's state, which has the checksum of
// its manifest; for a backup that is not in the catalogue, the repository is trusted.
func (s *starter) bootBackup(ctx context.Context, id string, snapshot bool) (staging, file string, err error) {
	chain, err := s.chain()
	if err != nil {
		return "", "", err
	}
	if state, _ := s.clusterState(); state.Backups[id].Of.Manifest == "" {
		s.log.Warn("this backup is not in the cluster's catalogue: trusting the repository's copy", "backup", id)
	}
	staging = s.paths.Data(nodedata.StagingFolder, bootFolder+"-"+id) // Forget removes what operations fetched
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

// hadBackup reports whether the catalogue has a finished backup of a repository, or had one until the next sweep: the
// repository cannot be empty then.
func hadBackup(s *fsm.State, repository string) bool {
	for _, b := range s.Backups {
		if b.Repository == repository && (b.State == fsm.BackupDone || b.State == fsm.BackupDamaged || b.Of.Manifest != "") {
			return true
		}
	}
	return false
}

// repository returns the one that a node starts from: another cluster's, if there is one.
func (s *starter) repository() string {
	b := s.cfg().Backup
	for _, name := range b.RepositoryNames() {
		if b.Repositories[name].ReadOnly {
			return name
		}
	}
	return b.Repository
}

// latest finds the newest chain snapshot of the cluster's chain; "" if there is none. The catalogue decides. The
// repository is listed only if the catalogue never had a backup of it, as in a new cluster.
func (s *starter) latest(ctx context.Context) (string, error) {
	l, _ := readLogs(s.paths) // a node without blocks may still have a history
	chain, err := s.chain()
	if err != nil {
		return "", err
	}
	repository := s.repository()
	state, _ := s.clusterState()
	if hadBackup(state, repository) {
		best, _ := operations.BestBackup(state, func(b fsm.Backup) bool {
			return b.Repository == repository && b.Copies == fsm.CopiesSnapshot && (chain == "" || b.Of.ChainID == chain) &&
				l.takes(b)
		}, func(fsm.Backup) bool { return false })
		return best.ID, nil
	}
	all, _, err := s.repos.list(ctx, repository, false, false, nil)
	if err != nil {
		return "", err
	}
	all = slices.DeleteFunc(all, func(i backup.Info) bool {
		return i.Meta.Kind != fsm.CopiesSnapshot || chain != "" && i.Meta.ChainID != chain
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

// script runs an operator's executable to fill a folder.
func (s *starter) script(ctx context.Context, script, staging string) (string, error) {
	if err := s.cfg().CheckProgram(script); err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	if err := errors.Join(os.RemoveAll(staging), os.MkdirAll(staging, 0o755)); err != nil { // nodeos' own mode
		return "", err
	}
	c := s.cfg()
	chain, _ := s.chain()
	ctx, cancel := context.WithTimeout(ctx, c.Backup.StepLimit.D())
	defer cancel()
	lines, err := node.RunHook(ctx, script, nil, []string{
		"ROUNDTABLE_FOLDER=" + staging, "ROUNDTABLE_MEMBER=" + c.Manager.ID, "ROUNDTABLE_HOME=" + c.Manager.Home,
		"ROUNDTABLE_DATA=" + c.Node.DataDir,
		"ROUNDTABLE_CHAIN_ID=" + chain,
	})
	if err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	s.log.Info("bootstrap.script has run", "script", script, "said", strings.Join(lines, " | "))
	dir, err := chainRoot(staging)
	if err == nil {
		err = s.data.SyncTree(dir)
	}
	return dir, err
}

// chainRoot finds the folder with a chain in extracted data: the top folder, or one below it if each folder on the way
// has a single subfolder.
func chainRoot(staging string) (string, error) {
	for dir := staging; ; {
		c, err := node.Holds(dir)
		if err != nil {
			return "", err
		}
		if !c.Empty() {
			return dir, nil
		}
		below := nodedata.Subfolders(dir)
		if len(below) != 1 {
			return "", hint.New("no chain data found", "the top level must have a blocks or state folder")
		}
		dir = filepath.Join(dir, below[0])
	}
}
