package runner

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"roundtable/backup/runner/startplan"
	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/node"
	"roundtable/node/source"
)

// Origin is where the node would get its chain from at its next start.
type Origin struct {
	Text    string   // such as "the chain snapshot FILE"
	File    string   // the source, if it is a local file; "***" if that file is missing
	Own     bool     // File is one of the node's own snapshots, so nothing is installed
	Unseen  bool     // the source cannot be checked before the node starts
	Genesis string   // the genesis file, if the node starts a chain from it
	Dirty   bool     // the existing state was not closed cleanly
	Args    []string // the node's arguments without the one-off options
	OneOffs []string // the names of those options
}

// PreviewOrigin finds the source that the node's next start would use, and checks the header of a local file. It
// neither downloads nor writes. Args and OneOffs are valid even with an error.
func PreviewOrigin(c *config.Config, s node.Setup) (o Origin, err error) {
	plain, oneOffArgs := splitOneOffs(withFilesInHome(c.Manager.Home, s.Program.Args))
	o.Args = plain
	for _, option := range oneOffArgs {
		o.OneOffs = append(o.OneOffs, option.name)
	}
	paths := pathsOf(c)
	paths.Setup = func() node.Setup { return s }
	mounts := starter{cfg: paths.Config, paths: paths}
	if problem, advice, missing := strings.Cut(mounts.missingMountReason(), "; "); missing {
		return o, hint.New(problem, advice)
	}
	data, err := s.Layout().Holds()
	if err != nil {
		return o, hint.With(err, "check the data folder and its permissions")
	}
	b := c.Bootstrap
	v, _ := newSurvey(paths, time.Now()) // the data was just read
	v.oneOffArgs = oneOffArgs
	if _, err := readBootstrapRecord(v.paths.Journal(bootstrapRecordFile)); err != nil &&
		(sourceLabel(b) != "" || data.Empty()) {
		return o, err
	}
	facts := v.bootstrapFacts()
	plan := startplan.Choose(facts)
	hasNoOwnSource := !data.Memory && !facts.Initial.New && plan.Source != startplan.Replay
	switch from := plan.Source; {
	case from == startplan.Named && v.needsArchiveWithSnapshot():
		var snapshot Origin
		snapshotErr := snapshot.setFile("bootstrap.snapshot", "the chain snapshot", b.Snapshot, checkSnapshotFile)
		archiveErr := o.setFile("bootstrap.archive", "the archive", b.Archive, nil)
		o.Text += " and " + snapshot.Text
		err = cmp.Or(archiveErr, snapshotErr)
	case from == startplan.Named && b.Backup == "" && b.SnapshotFile():
		err = o.setFile("bootstrap.snapshot", "the chain snapshot", b.Snapshot, checkSnapshotFile)
	case from == startplan.Named:
		o.Text = "the " + sourceLabel(b)
		o.Unseen = true
	case from == startplan.LocalSnapshot:
		o.Text = fromSnapshotFile + plan.Snapshot.Path
		o.File = plan.Snapshot.Path
		o.Own = true
	case hasNoOwnSource && !facts.WritesHistory && v.mayRestore():
		o.Text = "the newest backup or source in the configuration"
		o.Unseen = true
	case !data.Memory && !data.Empty() && from == startplan.Nothing && v.mustWait(plan):
		err = hint.New("the node has blocks but no state, and nothing to rebuild it from",
			supplySnapshotHint+s.Layout().Snapshots)
	case from == startplan.Replay && v.mustWait(plan):
		err = hint.New(v.ignoredSnapshotProblem(), ignoredSnapshotHint)
	case !data.Empty():
		o.Text, o.Dirty = "the data in "+s.DataDir, data.Memory && !data.Clean()
	case from == startplan.Latest:
		o.Text = "the newest chain snapshot in the repository"
		o.Unseen = true
	case from == startplan.Archive:
		err = o.setFile("bootstrap.archive", "the archive", b.Archive, nil)
	case from == startplan.Script:
		o.Text = "the output of " + b.Script
		o.Unseen = true
		if err = c.CheckProgram(b.Script); err != nil {
			o.Text = "the output of a script"
			err = fmt.Errorf("bootstrap.script: %w", err)
		}
	case from == startplan.Genesis:
		o.Genesis, err = b.Genesis, o.setFile("bootstrap.genesis", "the genesis", b.Genesis, nil)
	case oneOffArgs.has(optSnapshot):
		err = o.setFile("node.args", "the chain snapshot", oneOffArgs.path(optSnapshot), checkSnapshotFile)
	case oneOffArgs.has(optGenesis):
		o.Genesis, err = oneOffArgs.path(optGenesis),
			o.setFile("node.args", "the genesis", oneOffArgs.path(optGenesis), nil)
	case b.Snapshot != "":
		err = o.setFile("bootstrap.snapshot", "the chain snapshot", b.Snapshot, checkSnapshotFile)
	default:
		err = errors.New("the node has no chain data, and [bootstrap] names no source")
	}
	return o, err
}

// setFile sets the origin to name, the path or URL in config setting key. check may be nil.
func (o *Origin) setFile(key, kind, name string, check func(*os.File) error) error {
	o.Unseen = source.IsURL(name) && key != "bootstrap.genesis"
	if o.Unseen { // the genesis cannot be a URL
		o.Text = kind + " " + redact.URL(name)
		return nil
	}
	if err := redact.CheckPath(name); err != nil {
		o.Text = kind
		o.File = redact.Hidden
		return fmt.Errorf("%s cannot be read: %s: %w", kind, key, err)
	}
	o.Text = kind + " " + name
	o.File = name
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return fmt.Errorf("%s is not a file", o.Text)
	}
	f, err := os.Open(name)
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", kind, err)
	}
	defer f.Close()
	if check != nil {
		if err := check(f); err != nil {
			return fmt.Errorf("%s: %w", o.Text, err)
		}
	}
	return nil
}

// checkSnapshotFile rejects a file whose header rules out a chain snapshot, and an uncompressed snapshot that is
// truncated.
func checkSnapshotFile(f *os.File) error {
	if errors.Is(snapshotfile.Verify(f.Name()), snapshotfile.ErrIncomplete) {
		return hint.New("it is truncated or damaged", "get a complete copy")
	}
	plain, err := snapshotfile.Decompress(f)
	if err != nil {
		return err
	}
	defer plain.Close()
	return snapshotfile.CheckFormat(plain.Head)
}
