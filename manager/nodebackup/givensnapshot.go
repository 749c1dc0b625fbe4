package nodebackup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"roundtable/inflate"
	"roundtable/internal/antelope/snapshotfile"
	"roundtable/internal/lib/hint"
)

// openSnapshot opens the source, unless its first bytes show that it is not a chain snapshot.
func (t *transfer) openSnapshot() (snapshotfile.File, error) {
	plain, err := snapshotfile.Decompress(t.in)
	if err != nil || inflate.Format(plain.Head) != "" {
		return plain, err
	}
	err = snapshotfile.CheckFormat(plain.Head)
	if err == nil && strings.HasSuffix(t.from.String(), ".br") && !bytes.HasPrefix(plain.Head, []byte(snapshotfile.Magic)) {
		// Brotli has no magic number.
		err = hint.New("it appears to be compressed with brotli", "unpack it, and use the resulting file")
	}
	if err != nil {
		plain.Close()
	}
	return plain, err
}

// isUncompressed reports whether a source needs no unpacking.
func isUncompressed(plain snapshotfile.File) bool {
	return !plain.Packed && inflate.Format(plain.Head) == ""
}

// writeSnapshot unpacks the chain snapshot into a file, which must be in the folder passed to prepareFolder.
func (t *transfer) writeSnapshot(ctx context.Context, plain snapshotfile.File, to *os.File) error {
	err := plain.Unwrap(func(snapshot io.Reader) error {
		if err := to.Truncate(0); err != nil { // a better match later in a .tar replaces an earlier one
			return err
		}
		return copySparse(ctx, to, snapshot, t.reserveSpace)
	})
	if err != nil {
		return err
	}
	return checkComplete(to.Name())
}

// copySnapshot writes the source's chain snapshot to a new file, which must be on the same disk as the download.
func (t *transfer) copySnapshot(ctx context.Context, to string) error {
	plain, err := t.openSnapshot()
	if err != nil {
		return err
	}
	defer plain.Close()
	if err := t.prepareFolder(filepath.Dir(to)); err != nil {
		return err
	}
	if isUncompressed(plain) && t.in.Fetched {
		if err := checkComplete(t.in.Name()); err != nil {
			return err
		}
		return os.Rename(t.in.Name(), to)
	}
	f, err := os.Create(to)
	if err != nil {
		return err
	}
	return cmp.Or(t.writeSnapshot(ctx, plain, f), f.Close())
}

// checkComplete rejects a file that starts like a chain snapshot but does not end like one.
func checkComplete(path string) error {
	if errors.Is(snapshotfile.Verify(path), snapshotfile.ErrIncomplete) {
		return hint.With(fmt.Errorf("it is %w", snapshotfile.ErrIncomplete), "get a complete copy of the file")
	}
	return nil
}
