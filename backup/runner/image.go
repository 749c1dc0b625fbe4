package runner

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"roundtable/backup"
	"roundtable/backup/nodedata"
	"roundtable/backup/worker"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// takeImage creates an image (a local point-in-time copy) next to the stopped node's data, so that Store can read it
// after the node restarts. Files that nodeos writes in place are copied on the same disk, which is much faster than
// uploading them; all others are hard-linked. It returns false if no image can be made: the node then stays down until
// its data is stored.
func (b *backups) takeImage(ctx context.Context, dir string, j *journal, report progressFunc) (taken bool, err error) {
	sizes, copied, err := b.imageSizes(dir, j.Files)
	if err != nil {
		return false, err
	}
	image := b.paths.Data(nodedata.ImageFolder, j.Backup)
	if err = b.space.checkImage(copied); err == nil {
		j.Image = image
		if err := b.save(j, "note the image"); err != nil { // recorded first, so that it is removed even after a crash
			return false, err
		}
		report(5, "making a local copy")
		if err = b.data.MakeFolder(image); err == nil {
			source := &backup.Source{Dir: dir, Files: j.Files, Sizes: sizes}
			job := worker.Job{Do: worker.DoImage, ID: j.Backup, Folder: image, Source: source}
			err = b.repos.run(ctx, job, report, 5, 95, nil)
		}
		b.step("take the image")
	}
	if err == nil {
		j.Folder = image
		j.Sizes = sizes
		return true, nil
	}
	if ctx.Err() != nil {
		return false, err // Forget or the next attempt removes it
	}
	b.log.Warn("no image of the node's data: it is stopped until all is stored",
		logkey.Text, "cannot make a local copy, so the node stays stopped during the upload", logkey.Reason, err)
	if err := b.dropImage(j); err != nil {
		b.log.Warn("the image of a backup is still there", logkey.Text, "cannot delete the backup's local copy",
			"folder", j.Image, logkey.Err, err)
	}
	return false, nil
}

// imageSizes returns the sizes of the append-only and immutable files, and the number of bytes to copy.
func (b *backups) imageSizes(dir string, files []string) (sizes map[string]int64, copied int64, err error) {
	linked, _, err := b.files(func(f node.DataFile) bool { return f.Kind != node.FileChanged })
	if err != nil {
		return nil, 0, err
	}
	sizes = map[string]int64{}
	for _, name := range linked {
		sizes[name] = 0
	}
	for _, name := range files {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			return nil, 0, err
		}
		if _, ok := sizes[name]; ok {
			sizes[name] = info.Size()
		} else {
			copied += nodedata.Allocated(info)
		}
	}
	return sizes, copied, nil
}

// checkNotPruned rejects a backup if the node has pruned its block log since the image was made, because the
// hard-linked file has the same holes.
func (b *backups) checkNotPruned(j *journal) error {
	if j.Image == "" {
		return nil
	}
	files, err := node.DefaultLayout(j.Image).Files()
	if err != nil {
		return err
	}
	for _, f := range files {
		if _, linked := j.Sizes[f.Name]; linked && f.Kind == node.FileChanged {
			return hint.With(fmt.Errorf("%w: the node has pruned %s since it restarted", backup.ErrChanged, f.Name),
				"make another backup")
		}
	}
	return nil
}

// dropImage removes an image made without a volume driver. The journal lists the image until it has been removed.
func (b *backups) dropImage(j *journal) error {
	if j.Image == "" {
		return nil
	}
	if err := os.RemoveAll(j.Image); err != nil {
		return fmt.Errorf("delete the local copy: %w", err)
	}
	_ = os.Remove(filepath.Dir(j.Image)) // only if empty
	j.Image = ""
	j.Sizes = nil
	return b.save(j, "drop the image")
}
