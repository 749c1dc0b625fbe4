package source

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"

	"roundtable/chain/snapshotfile"
	"roundtable/internal/inflate"
)

// Destination says where Transfer.Snapshot puts a chain snapshot.
type Destination struct {
	Path string // must be on the same disk as the download, unless Place is set
	// Copy also copies a local file that needs no unpacking, since its owner may change it.
	Copy bool
	// Place, if set, creates the file at Path, and calls write to fill and check it.
	Place func(write func(*os.File) error) error
}

// Snapshot returns the path of a chain snapshot that nodeos can load: the source itself, or to.Path if the source is
// remote, compressed or a .tar.
func (t *Transfer) Snapshot(ctx context.Context, to Destination) (string, error) {
	return t.Run(ctx, func() (string, error) {
		plain, err := t.openSnapshot()
		if err != nil {
			return "", err
		}
		defer plain.Close()
		isUnpacked := !plain.Packed && inflate.Format(plain.Head) == ""
		if isUnpacked {
			if err := snapshotfile.Check(t.File.Name()); err != nil {
				return "", err
			}
		}
		if isUnpacked && !t.File.Fetched && !to.Copy {
			return t.File.Name(), nil
		}
		if err := t.PrepareFolder(filepath.Dir(to.Path)); err != nil {
			return "", err
		}
		write := func(f *os.File) error { return t.writeSnapshot(ctx, plain, f) }
		switch {
		case to.Place != nil:
			return to.Path, to.Place(write)
		case isUnpacked && t.File.Fetched:
			return to.Path, os.Rename(t.File.Name(), to.Path)
		}
		f, err := os.Create(to.Path)
		if err != nil {
			return "", err
		}
		return to.Path, cmp.Or(write(f), f.Close())
	})
}

// openSnapshot opens the source, unless its first bytes show that it is not a chain snapshot.
func (t *Transfer) openSnapshot() (snapshotfile.File, error) {
	plain, err := snapshotfile.Decompress(t.File)
	if err != nil {
		return plain, err
	}
	err = snapshotfile.CheckFormat(plain.Head)
	if err != nil {
		plain.Close()
	}
	return plain, err
}

// writeSnapshot unpacks the chain snapshot into a file, which must be in the folder passed to PrepareFolder.
func (t *Transfer) writeSnapshot(ctx context.Context, plain snapshotfile.File, to *os.File) error {
	write := func(snapshot io.Reader) error { return CopySparse(ctx, to, snapshot, t.ReserveSpace) }
	if err := plain.Unwrap(write, t.PassOver); err != nil {
		return err
	}
	return snapshotfile.Check(to.Name())
}
