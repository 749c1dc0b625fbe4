package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/chain/snapshotfile"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/source"
)

// Restoring an operator-supplied ("given") snapshot (fsm.Task.Given) differs from restoring a backup in how the data is
// fetched. Errors and progress are stored in the raft log, so they never include the URL, even masked.

// givenSource is the file or URL to restore from. It is stored beside the restore's journal, and removed with it.
type givenSource struct {
	Name   string `json:"name"`
	SHA256 string `json:"sha256,omitempty"`
}

func (b *backups) sourcePath(id string) string {
	return b.paths.Journal(operationsFolder, id, "source")
}

// givenPath returns the path of the unpacked snapshot. keepGiven gives it a nodeos-style name only after it has loaded
// successfully.
func (b *backups) givenPath(id string) string {
	return b.paths.Data(nodedata.StagingFolder, id, "given.bin")
}

// givenRestores implements operations.RestoreStore.
type givenRestores struct {
	backups *backups
	starter *starter
}

// KeepSource implements operations.RestoreStore.
func (g givenRestores) KeepSource(id, name, sha256 string) error {
	from, err := source.Parse(name, sha256)
	if err == nil {
		err = from.CheckFile()
	}
	if err != nil {
		return fmt.Errorf("the manager cannot read the snapshot: %w", err)
	}
	if g.starter.startBlocked() {
		return hint.New("the node is waiting for the source in [bootstrap], which would replace the snapshot",
			"remove that source from config.toml (no reload is needed), and try again")
	}
	return durable.Save(g.backups.sourcePath(id), givenSource{name, sha256})
}

const localRestoreFile = "local-restore.json"

// LoadLocal implements operations.RestoreStore.
func (g givenRestores) LoadLocal() (o fsm.Operation, err error) {
	o, _, err = durable.Load[fsm.Operation](g.backups.paths.Journal(localRestoreFile))
	return o, err
}

// SaveLocal implements operations.RestoreStore.
func (g givenRestores) SaveLocal(o fsm.Operation) error {
	return durable.Save(g.backups.paths.Journal(localRestoreFile), o)
}

// fetchGiven downloads or copies a given snapshot, and checks what it can before nodeos loads it.
func (b *backups) fetchGiven(
	ctx context.Context, t operations.BackupTask, chain string, report progressFunc,
) (backup.Meta, error) {
	given, _, err := durable.Load[givenSource](b.sourcePath(t.Backup))
	if err != nil || given.Name == "" {
		return backup.Meta{}, hint.New("this member no longer knows the snapshot's file or URL", "start the restore again")
	}
	path := b.givenPath(t.Backup)
	err = b.unpackGiven(ctx, given, path, report)
	if err == nil {
		err = snapshotfile.Verify(path)
	}
	if err == nil && snapshotfile.OfOtherChain(path, chain) {
		err = hint.Withf(errors.New("it belongs to another chain"), "use a snapshot of the chain %s", chain)
	}
	if err != nil {
		return backup.Meta{}, fmt.Errorf("the snapshot cannot be used: %w", err)
	}
	f := describeSnapshot(path)
	if err := b.space.checkStateFrom(f.Size); err != nil {
		return backup.Meta{}, err
	}
	if f.Num == 0 {
		f = describeSnapshot(source.Label(given.Name)) // try the file name
	}
	l, _ := readLogs(b.paths) // on error, all snapshots are incompatible
	if t.KeepHistory && !l.compatible(f) && !l.Survives(true, 0, f.Num) {
		return backup.Meta{}, hint.Withf(&mismatchError{fmt.Sprintf("the snapshot of block %d", f.Num), l.History},
			"with --accept-history-loss, the restore %s", l.Loss())
	}
	return backup.Meta{Kind: fsm.CopiesSnapshot, ChainID: chain, Head: f.Num, HeadID: f.ID}, nil
}

// unpackGiven writes a source's chain snapshot to a path. Even an uncompressed file is copied, since its owner may
// change it.
func (b *backups) unpackGiven(ctx context.Context, given givenSource, to string, report progressFunc) error {
	from, err := source.Parse(given.Name, given.SHA256)
	if err != nil {
		return err
	}
	staging := filepath.Dir(to)
	if err := b.data.MakeFolder(staging); err != nil {
		return err
	}
	t := &source.Transfer{
		From: from, Disk: b.space.disk(), Dir: filepath.Join(staging, downloadFolder), Name: "the URL", SumBy: "request",
		Step: b.step, Report: transferProgress(report), PassOver: logJunk(b.log),
	}
	if _, err := t.Snapshot(ctx, source.Destination{Path: to, Copy: true}); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(t.Dir), b.data.SyncTree(staging))
}

// transferProgress reports download and verification as the first half of a step, and unpacking as the second.
func transferProgress(report progressFunc) func(done, size int64, text string) {
	reached := 0
	return func(done, size int64, text string) {
		percent := 0
		amount := textutil.FormatSize(done)
		if size > 0 {
			percent, amount = int(50*done/size), amount+" of "+textutil.FormatSize(size)
		}
		if text == source.Unpacking {
			percent += 50
		}
		reached = max(reached, percent)
		report(reached, text+" the snapshot: "+amount)
	}
}

// checkChain verifies the started node's chain id, since not every snapshot file reveals it. If chain is "", any is
// accepted.
func (b *backups) checkChain(ctx context.Context, chain string) error {
	for {
		info, err := b.node.Client.Info(ctx)
		switch {
		case err == nil && chain != "" && info.ChainID != chain:
			return hint.Withf(errors.New("the snapshot belongs to another chain"), "use a snapshot of the chain %s", chain)
		case err == nil:
			return nil
		case b.node.Supervisor.Status().State != node.StateRunning, clock.Sleep(ctx, time.Second) != nil:
			return fmt.Errorf("cannot determine the node's chain: %w", err)
		}
	}
}

// keepGiven keeps a successfully restored snapshot as a local one, for crash recovery.
func (b *backups) keepGiven(ctx context.Context, j *journal) error {
	if j.Meta.HeadID == "" {
		return errors.New("its block is unknown")
	}
	path := b.givenPath(j.Backup)
	named := filepath.Join(filepath.Dir(path), "snapshot-"+j.Meta.HeadID+".bin")
	if err := os.Link(path, named); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	err := keepSnapshot(ctx, b.node.Client, b.data, named)
	if errors.Is(err, syscall.EXDEV) {
		return b.copyToLocal(ctx, named)
	}
	return err
}

// copyToLocal copies a snapshot from another disk to the bootstrap snapshot's path.
func (b *backups) copyToLocal(ctx context.Context, path string) error {
	if err := b.space.disk().Check(b.paths.LocalFolder(), describeSnapshot(path).Size); err != nil {
		return err
	}
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer from.Close()
	return b.data.PlaceBootSnapshot(func(to *os.File) error {
		return source.CopySparse(ctx, to, from, func(int64) error { return nil })
	})
}
