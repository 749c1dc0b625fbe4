package runner

import (
	"context"
	"fmt"
	"path/filepath"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// takeVolumeSnapshot asks the volume driver to snapshot the stopped node's data, for Store to upload. A volume snapshot
// from an earlier attempt is discarded first, because the node has run since.
func (b *backups) takeVolumeSnapshot(ctx context.Context, driver, dir string, j *journal) error {
	if err := b.cfg().CheckProgram(driver); err != nil {
		return err
	}
	volume := node.Volume{Path: driver, Log: b.log}
	if j.Volume != "" {
		if err := volume.Release(ctx, j.Volume); err != nil {
			return fmt.Errorf("release the volume snapshot of an earlier attempt: %w", err)
		}
	}
	j.Volume = j.Backup
	if err := b.save(j, "note the image"); err != nil { // recorded first, so that it is released even after a crash
		return err
	}
	folder, err := volume.Take(ctx, j.Volume, dir)
	if err != nil {
		return err
	}
	b.step("take the image")
	j.Folder = folder
	return b.checkVolumeSnapshot(folder)
}

// checkVolumeSnapshot rejects a volume snapshot that is missing files that nodeos writes to. A symlink in it would
// point to the running node's live data.
func (b *backups) checkVolumeSnapshot(folder string) error {
	files, _, err := b.files(func(f node.DataFile) bool { return f.Kind != node.FileImmutable })
	if err != nil {
		return err
	}
	top, err := filepath.EvalSymlinks(folder)
	for _, f := range files {
		if err != nil {
			break
		}
		var target string
		target, err = filepath.EvalSymlinks(filepath.Join(folder, f))
		if err == nil && !fsutil.InsideByName(top, target) {
			err = fmt.Errorf("%s links to %s, outside the snapshot", f, target)
		}
	}
	if err != nil {
		return hint.With(fmt.Errorf("the volume snapshot in %s does not contain all of the node's data: %w", folder, err),
			"the driver must snapshot every volume that holds blocks or state")
	}
	return nil
}

// release frees a backup's local copy or volume snapshot. If that fails, Forget retries. If no driver is configured
// anymore, the volume snapshot stays in the journal.
func (b *backups) release(ctx context.Context, j *journal) {
	if err := b.dropImage(j); err != nil {
		b.log.Warn("the image of a backup is still there", logkey.Text, "cannot delete the backup's local copy",
			"folder", j.Image, logkey.Err, err)
	}
	driver := b.cfg().Backup.VolumeDriver
	switch {
	case j.Volume == "":
		return
	case driver == "":
		if b.markOrphaned(j.Volume) {
			b.log.Warn("the image of a volume is still there, and no driver that could release it",
				logkey.Text, "cannot release the volume snapshot: no driver is configured", "image", j.Volume,
				"hint", "set backup.volume_driver again, or remove the snapshot yourself and then delete "+
					b.journalPath(j.Backup, j.Kind))
		}
		return
	}
	err := b.cfg().CheckProgram(driver)
	if err == nil {
		err = node.Volume{Path: driver, Log: b.log}.Release(ctx, j.Volume)
	}
	if err != nil {
		b.log.Warn("the image of a volume is still there", logkey.Text, "cannot release the volume snapshot",
			"image", j.Volume, logkey.Err, err)
		return
	}
	j.Volume = ""
	if err := b.save(j, "release the image"); err != nil {
		b.log.Warn("what a backup left is not noted", logkey.Text, "cannot update the backup journal", logkey.Err, err)
	}
}

// markOrphaned records a volume snapshot that has no driver to release it, and reports whether it is new.
func (b *backups) markOrphaned(token string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	known := b.orphans[token]
	b.orphans[token] = true
	return !known
}
