package nodebackup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/logkey"
	"roundtable/meter"
	"roundtable/node"
)

// takeImage creates an image of the stopped node's data next to it, from which Store reads while the node runs again. Files that nodeos writes in
// place are copied on the same disk, which is much faster than storing them elsewhere; all others are linked. It returns false if no image can be
// made: the node then stays down until its data is stored.
func (r *Runner) takeImage(ctx context.Context, dir string, j *journal, say func(percent int, text string)) (taken bool, err error) {
	sizes, copied, err := r.imageSizes(dir, j.Files)
	if err != nil {
		return false, err
	}
	image := r.data(imageFolder, j.Backup)
	if err = r.imageRoom(copied); err == nil {
		j.Image = image
		if err := r.save(j, "note the image"); err != nil { // recorded first, so that it is removed in any case
			return false, err
		}
		say(5, "making a local copy")
		if err = r.folder(image); err == nil {
			job := worker.Job{Do: worker.DoImage, ID: j.Backup, Folder: image, Source: &backup.Source{Dir: dir, Files: j.Files, Sizes: sizes}}
			err = r.do(ctx, job, say, 5, 95, nil)
		}
		r.step("take the image")
	}
	if err == nil {
		j.Folder, j.Sizes = image, sizes
		return true, nil
	}
	if ctx.Err() != nil {
		return false, err // Forget or the next attempt removes it
	}
	r.log.Warn("no image of the node's data: it is stopped until all is stored", logkey.Reason, err)
	if err := r.dropImage(j); err != nil {
		r.log.Warn("the image of a backup is still there", "folder", j.Image, logkey.Err, err)
	}
	return false, nil
}

// imageSizes returns the sizes of the files that nodeos only appends to or never changes, and the number of bytes to copy.
func (r *Runner) imageSizes(dir string, files []string) (sizes map[string]int64, copied int64, err error) {
	linked, _, err := r.files(func(f node.DataFile) bool { return f.Kind != node.FileChanged })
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
			copied += allocated(info)
		}
	}
	return sizes, copied, nil
}

// imageHeadroom is the free space required for the copies, in tenths of their size.
const imageHeadroom = 11

// imageRoom refuses copies that would leave the node too little space: nodeos exits when less than a tenth of the file system is free (fact 15).
// Clones need no space at first but may need all of it in the end, because the node writes to its state while the image exists.
func (r *Runner) imageRoom(copied int64) error {
	var s unix.Statfs_t
	if err := unix.Statfs(r.data(), &s); err != nil {
		return &os.PathError{Op: "statfs", Path: r.data(), Err: err}
	}
	free, err := r.free(r.data())
	if err != nil {
		return err
	}
	need, keep := copied/10*imageHeadroom, int64(s.Blocks/10)*s.Bsize //nolint:gosec // a disk's size
	if have := int64(min(free, 1<<62)); have < need+keep {            //nolint:gosec // bounded
		return fmt.Errorf("%w: a local copy needs %s in %s, besides the %s that must stay free for nodeos; %s are free",
			errNoRoom, meter.FormatSize(need), r.data(), meter.FormatSize(keep), meter.FormatSize(have))
	}
	return nil
}

// grewOnly refuses a backup made from an image whose block log the node has pruned since: the linked file has the same holes.
func (r *Runner) grewOnly(j *journal) error {
	if j.Image == "" {
		return nil
	}
	files, err := node.DefaultLayout(j.Image).Files()
	if err != nil {
		return err
	}
	for _, f := range files {
		if _, linked := j.Sizes[f.Name]; linked && f.Kind == node.FileChanged {
			return fmt.Errorf("%w: the node has pruned %s since it restarted (hint: make another backup)",
				backup.ErrChanged, f.Name)
		}
	}
	return nil
}

// dropImage removes an image made without a driver. It stays in the journal until it is gone.
func (r *Runner) dropImage(j *journal) error {
	if j.Image == "" {
		return nil
	}
	if err := os.RemoveAll(j.Image); err != nil {
		return fmt.Errorf("delete the local copy: %w", err)
	}
	_ = os.Remove(filepath.Dir(j.Image)) // only if empty
	j.Image, j.Sizes = "", nil
	return r.save(j, "drop the image")
}
