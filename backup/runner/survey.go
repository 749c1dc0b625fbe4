package runner

import (
	"slices"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/backup/runner/startplan"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/operations"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node/source"
)

// survey holds the inputs of startplan.Choose. Collecting them is read-only, so commands can do it without a manager.
type survey struct {
	paths           nodedata.Paths
	now             time.Time
	logs            logs
	bootstrap       config.Bootstrap
	bootstrapRecord bootstrapRecord
	oneOffArgs      oneOffs     // from the node's arguments
	failed          failedFiles // chain snapshots that nodeos could not load
	cluster         *fsm.State  // nil if unknown
	leap5           bool        // the node's program is known to be Leap 5
	restoreTimedOut bool        // the node has already waited for a restore that never came
}

// newSurvey inspects a node's logs and configuration. On error, every snapshot is treated as incompatible with the
// node's history.
func newSurvey(paths nodedata.Paths, now time.Time) (survey, error) {
	l, err := readLogs(paths)
	// The bootstrap reports this error itself, and then installs nothing.
	applied, _ := readBootstrapRecord(paths.Journal(bootstrapRecordFile))
	c := paths.Config()
	_, oneOffArgs := splitOneOffs(withFilesInHome(c.Manager.Home, c.Node.Args))
	return survey{
		paths: paths, now: now, logs: l, bootstrap: paths.Config().Bootstrap,
		bootstrapRecord: applied, oneOffArgs: oneOffArgs,
	}, err
}

// facts describes the node as if its state were in the given condition.
func (v survey) facts(state startplan.State) startplan.Facts {
	f := startplan.Facts{State: state, Log: v.logs.blockLog(), History: v.logs.History}
	if state == startplan.Good {
		return f
	}
	for _, file := range v.snapshots() {
		snapshot := v.logs.candidate(file)
		if file.Path != v.paths.BootSnapshot() { // that file's mtime is just its download time
			snapshot.Made = modTime(file.Path)
			snapshot.Own = fsutil.InsideByName(v.paths.LocalFolder(), file.Path)
		}
		f.Snapshots = append(f.Snapshots, snapshot)
	}
	if v.mayRestore() && v.cluster != nil {
		f.Backup = v.candidate(v.bestBackup())
	}
	if v.logs.blocks.Empty() {
		f.Initial = v.initialSource()
		allBlocks := f.Initial.Source == startplan.Genesis || f.Initial.Source == startplan.Archive ||
			(f.Initial.Source == startplan.Arguments && !v.oneOffArgs.has(optSnapshot))
		f.WritesHistory = v.paths.WritesHistory(allBlocks)
	}
	return f
}

// state infers the state's condition from the files. Only nodeos can detect damage.
func (v survey) state() startplan.State {
	if v.logs.blocks.Memory {
		return startplan.Good
	}
	return startplan.Missing
}

// bootstrapFacts describes the node at manager startup, when a new [bootstrap] source may also rebuild the state of a
// node that has blocks.
func (v survey) bootstrapFacts() startplan.Facts {
	f := v.facts(v.state())
	f.Initial = v.initialSource()
	return f
}

// localPlan picks a source on this host. The snapshots in tried already failed to load against this block log.
func (v survey) localPlan(tried []string) startplan.Plan {
	f := v.facts(startplan.Dirty)
	f.Backup = startplan.Backup{}
	f.Initial = startplan.Initial{}
	for i := range f.Snapshots {
		f.Snapshots[i].Tried = slices.Contains(tried, f.Snapshots[i].Path)
	}
	return startplan.Choose(f)
}

// mayRestore reports whether the node may be restored automatically. A new node may not, because its operator may be
// about to copy data in, or want it to sync from the genesis.
func (v survey) mayRestore() bool {
	c := v.paths.Config().Backup
	hasRun := !v.logs.blocks.Empty() || len(v.bootstrapRecord.Applied) > 0 ||
		fsutil.IsPresent(v.paths.Journal(stateSizeFile))
	return hasRun && c.AutoRestore != config.RestoreOff && len(c.Repositories) > 0
}

// bestBackup returns the backup that an automatic restore would use, or the zero value if there is none.
func (v survey) bestBackup() fsm.Backup {
	c := v.paths.Config()
	repositories := c.Backup.Writable()
	version := v.cluster.Members[c.Manager.ID].Node
	usable := func(b fsm.Backup) bool {
		return b.Of.ChainID == v.cluster.Cluster.ChainID && slices.Contains(repositories, b.Repository) &&
			v.logs.accepts(b)
	}
	unreadable := func(b fsm.Backup) bool { return !nodefiles.ReadsFormat(version, b.Copies, b.Of.Version) }
	newest, _ := operations.BestBackup(v.cluster, usable, unreadable)
	keepsLog := func(b fsm.Backup) bool { return usable(b) && !unreadable(b) && !b.Suspect && v.logs.prefers(b, newest) }
	if older, ok := operations.BestBackup(v.cluster, keepsLog, unreadable); ok {
		return older
	}
	return newest
}

func (l logs) prefers(older, newest fsm.Backup) bool {
	return l.blockLog().Prefers(describeBackup(older), describeBackup(newest))
}

// BackupPreference returns a function that reports whether an automatic restore should use an older backup instead of
// the newest, so that the node keeps its block log.
func (r *Runner) BackupPreference() func(older, newest fsm.Backup) bool {
	l, _ := readLogs(r.starter.paths) // an unreadable log counts as empty
	return l.prefers
}

func describeBackup(b fsm.Backup) startplan.Backup {
	return startplan.Backup{
		ID: b.ID, Block: b.Of.Head, First: b.Of.First, Size: b.Of.Size, Made: time.UnixMilli(b.Created),
		Snapshot: b.Copies == fsm.CopiesSnapshot,
	}
}

func (v survey) candidate(b fsm.Backup) startplan.Backup {
	c := describeBackup(b)
	c.Preferred = v.paths.Config().Backup.AutoRestore == config.RestoreFirst
	c.Late = v.restoreTimedOut || (!c.Preferred && v.restoreHasFailed())
	return c
}

// restoreHasFailed reports whether an automatic restore of the node failed recently.
func (v survey) restoreHasFailed() bool {
	return slices.ContainsFunc(v.cluster.KnownOperations(), func(o fsm.Operation) bool {
		own := o.Kind == fsm.KindRestore && o.Task != nil && o.Task.Auto && o.Task.Member == v.paths.Config().Manager.ID
		return own && o.Outcome == fsm.Failed && v.now.Sub(time.UnixMilli(o.Ended)) < restoreTimeout
	})
}

// assumedAge is the age assigned to a source that may have changed since its last use, such as a provider's "latest"
// URL. Such a source is fetched again only if the node's own snapshots are too old.
const assumedAge = 48 * time.Hour

// initialSource returns the first source in the configuration that applies.
func (v survey) initialSource() startplan.Initial {
	b, assumedTime := v.bootstrap, v.now.Add(-assumedAge)
	initialFrom := func(kind startplan.Source, made time.Time) startplan.Initial {
		return startplan.Initial{Source: kind, Made: made, New: !v.isApplied(kind)}
	}
	named := initialFrom(startplan.Named, time.Time{})
	gone := false
	switch {
	case b.Backup != "" || !b.SnapshotFile():
	case source.IsURL(b.Snapshot):
		named.Made = assumedTime
	default:
		named.Made, gone = modTime(b.Snapshot), fsutil.IsMissing(b.Snapshot)
	}
	switch {
	case sourceLabel(b) != "" && (named.New || (!gone && !b.Latest)):
		return named
	case b.Latest:
		return initialFrom(startplan.Latest, assumedTime)
	case b.Archive != "":
		return initialFrom(startplan.Archive, modTime(b.Archive)) // a URL's content is fixed by its checksum
	case b.Script != "":
		return initialFrom(startplan.Script, assumedTime)
	case b.Genesis != "":
		return startplan.Initial{Source: startplan.Genesis, New: v.genesisReplaced()}
	case v.oneOffArgs.has(optSnapshot) || v.oneOffArgs.has(optGenesis):
		made := modTime(v.oneOffArgs.path(optSnapshot))
		return startplan.Initial{Source: startplan.Arguments, New: v.genesisReplaced(), Made: made}
	}
	return startplan.Initial{}
}
