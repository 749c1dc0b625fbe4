package nodebackup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"roundtable/config"
	"roundtable/inflate"
)

// bootSnapshot is where a chain snapshot for the bootstrap is unpacked to. Like the operator's own file it stays for a rescue, until the node has
// made one itself.
func (r *Runner) bootSnapshot() string { return filepath.Join(r.localFolder(), "bootstrap.bin") }

// chainSnapshot returns a chain snapshot as nodeos reads it: the file that bootstrap.snapshot names or, if that is on a server, compressed or a
// .tar, what was unpacked of it.
func (r *Runner) chainSnapshot(ctx context.Context, b config.Bootstrap) (string, error) {
	return r.unpacked(ctx, b, "bootstrap.snapshot", b.Snapshot, func() (string, error) {
		in, err := r.give(ctx, b.Snapshot, b.SnapshotSHA256())
		if err != nil {
			return "", err
		}
		defer in.Close()
		plain, err := decompress(in)
		if err != nil {
			return "", err
		}
		defer plain.Close()
		if inflate.Format(plain.head) == "" {
			if err := misfit(plain.head); err != nil {
				return "", err
			}
			if strings.HasSuffix(shown(b.Snapshot), ".br") && !bytes.HasPrefix(plain.head, []byte(snapshotMagic)) {
				return "", errors.New("it seems to be packed with brotli (hint: unpack it, and use the resulting file)") // no magic
			}
			if !in.fetched && !plain.Packed {
				return b.Snapshot, nil
			}
		}
		to := r.bootSnapshot()
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return "", err
		}
		d, err := r.disk(filepath.Dir(to), in)
		if err != nil {
			return "", err
		}
		err = plain.unwrap(maxLayers, func(one io.Reader) error { return r.place(ctx, one, to, d.take) })
		if err != nil {
			_ = os.Remove(to) // what follows it in the .tar may be wrong
		}
		return to, err
	})
}

// place writes a file under a temporary name and renames it when it is complete.
func (r *Runner) place(ctx context.Context, from io.Reader, to string, take func(bytes int64) error) error {
	part := to + ".part"
	f, err := os.Create(part)
	if err != nil {
		return err
	}
	if err = errors.Join(fill(ctx, f, from, take), f.Close()); err == nil {
		err = r.move(part, to)
	}
	if err != nil {
		return errors.Join(err, os.Remove(part))
	}
	return nil
}
