package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
)

// journal is a member's record of its part in an operation: its progress and what it has to clean up. It is stored in
// HOME/backup/operations/BACKUP/KIND.json and written before any step that depends on it.
type journal struct {
	Operation  uint64 `json:"operation"`
	Kind       string `json:"kind"`
	Backup     string `json:"backup"`
	Repository string `json:"repository"`
	Stage      stage  `json:"stage,omitempty"`
	Hooked     bool   `json:"hooked,omitempty"` // the pre-hook has run, so the post-hook must run
	Over       bool   `json:"over,omitempty"`   // the post-hook has run

	Meta   backup.Meta         `json:"meta,omitzero"`
	Volume string              `json:"volume,omitempty"` // token of a volume snapshot to release
	Image  string              `json:"image,omitempty"`  // folder to remove, for an image made without a volume driver
	Folder string              `json:"folder,omitempty"` // source folder of the copy, in the volume snapshot or the image
	Files  []string            `json:"files,omitempty"`  // files to upload from Folder; before stageSnapshot, older snapshots
	Asked  bool                `json:"asked,omitempty"`  // nodeos was asked for a chain snapshot
	File   string              `json:"file,omitempty"`   // the chain snapshot that nodeos created for this backup
	Stored *fsm.BackupContents `json:"stored,omitempty"`

	Writing  bool   `json:"writing,omitempty"`  // the worker may have written a manifest
	Manifest string `json:"manifest,omitempty"` // the manifest's checksum, once written

	Sizes map[string]int64 `json:"sizes,omitempty"` // sizes of the append-only Files in Image; see backup.Source
}

// stage is a member's progress in an operation.
type stage string

const (
	stageCopied    stage = "copied"  // the node's data is in the repository or in a local image
	stageSnapshot  stage = "shot"    // the chain snapshot exists
	stageWritten   stage = "written" // everything is uploaded
	stageCommitted stage = "committed"
	stageFetched   stage = "fetched"  // the restored data is complete, either staged or already in place
	stageKept      stage = "kept"     // the restored data is in place and committed
	stageReturned  stage = "returned" // the restore is being rolled back
)

const operationsFolder = "operations"

func (b *backups) journalPath(backup, kind string) string {
	return b.paths.Journal(operationsFolder, backup, kind+".json")
}

// load reads an operation's journal, or returns a new one if the file is missing or belongs to another operation.
func (b *backups) load(t operations.BackupTask) (*journal, error) {
	fresh := &journal{Operation: t.Operation, Kind: t.Kind, Backup: t.Backup, Repository: t.Repository}
	j, err := b.readJournal(b.journalPath(t.Backup, t.Kind))
	if errors.Is(err, fs.ErrNotExist) {
		return fresh, nil
	} else if err != nil {
		return nil, err
	}
	if j.Operation != t.Operation {
		return fresh, nil
	}
	return j, nil
}

// readJournal returns fs.ErrNotExist if there is no journal.
func readJournal(path string) (*journal, error) {
	j, found, err := durable.Load[journal](path)
	switch {
	case errors.Is(err, durable.ErrDamaged):
		return nil, hint.With(err, "remove this file; the operation then starts over")
	case err != nil:
		return nil, fmt.Errorf("journal: %w", err)
	case !found:
		return nil, fmt.Errorf("journal: %s: %w", path, fs.ErrNotExist)
	}
	return &j, nil
}

// readJournal reads a journal, and updates its paths in case the node's folders have moved since it was written.
func (b *backups) readJournal(path string) (*journal, error) {
	j, err := readJournal(path)
	if err != nil {
		return nil, err
	}
	if image := b.paths.Data(nodedata.ImageFolder, j.Backup); j.Image != "" && fsutil.IsPresent(image) {
		if j.Folder == j.Image {
			j.Folder = image
		}
		j.Image = image
	}
	snapshots := b.paths.Layout().Snapshots
	present := func(file string) string { return filepath.Join(snapshots, filepath.Base(file)) }
	if j.File != "" && fsutil.IsPresent(present(j.File)) {
		j.File = present(j.File)
	}
	if j.Stage == stageSnapshot && len(j.Files) == 1 && fsutil.IsPresent(present(j.Files[0])) {
		j.setSnapshot(present(j.Files[0]))
	}
	return j, nil
}

// setSnapshot makes a chain snapshot the file to upload.
func (j *journal) setSnapshot(path string) {
	dir := filepath.Dir(path)
	j.Folder = filepath.Dir(dir)
	j.Files = []string{filepath.Base(dir) + "/" + filepath.Base(path)}
}

// save writes a journal; op names the step for tests.
func (b *backups) save(j *journal, op string) error {
	if err := durable.Save(b.journalPath(j.Backup, j.Kind), j); err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	b.step(op)
	return nil
}
