package nodebackup

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"

	"roundtable/config"
	"roundtable/inflate"
	"roundtable/internal/hint"
	"roundtable/internal/snapshotfile"
)

// chainSnapshot returns a chain snapshot as nodeos reads it: the file that bootstrap.snapshot names or, if that is on a
// server, compressed or a .tar, its unpacked copy.
func (u *unpacker) chainSnapshot(ctx context.Context, b config.Bootstrap) (string, error) {
	return u.unpackOnce(ctx, b, "bootstrap.snapshot", func() (string, error) {
		in, err := u.openSource(ctx, b.Snapshot, b.SnapshotSHA256())
		if err != nil {
			return "", err
		}
		defer in.Close()
		plain, err := snapshotfile.Decompress(in)
		if err != nil {
			return "", err
		}
		defer plain.Close()
		if inflate.Format(plain.Head) == "" {
			if err := snapshotfile.CheckFormat(plain.Head); err != nil {
				return "", err
			}
			if strings.HasSuffix(redacted(b.Snapshot), ".br") && !bytes.HasPrefix(plain.Head, []byte(snapshotfile.Magic)) {
				return "", hint.New("it seems to be packed with brotli", "unpack it, and use the resulting file") // no magic
			}
			if !in.fetched && !plain.Packed {
				return b.Snapshot, nil
			}
		}
		to := u.paths.BootSnapshot()
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return "", err
		}
		d, err := u.newBudget(filepath.Dir(to), in)
		if err != nil {
			return "", err
		}
		// The previous file stays until the whole source has been read: the node may have no other to recover from.
		return to, u.data.PlaceBootSnapshot(func(f *os.File) error {
			return plain.Unwrap(func(snapshot io.Reader) error {
				if err := f.Truncate(0); err != nil { // a better entry of a .tar replaces an earlier one
					return err
				}
				return fill(ctx, f, snapshot, d.take)
			})
		})
	})
}
