package runner

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/inflate"
	"roundtable/node/source"
)

const (
	maxArchiveEntries = 1_000_000
	entrySize         = 4 << 10 // disk space of an empty file
)

// archive extracts an archive next to the node's data and returns the folder with the chain data. It writes only
// regular files and folders inside staging: links, devices and paths that escape staging are rejected.
func (u *unpacker) archive(ctx context.Context, b config.Bootstrap, staging string) (string, error) {
	unpack := func(t *source.Transfer) (string, error) {
		return t.Run(ctx, func() (string, error) { return u.unpackArchive(ctx, t, staging) })
	}
	return u.unpackOnce(ctx, &u.lastArchive, "bootstrap.archive", b.Archive, b.SHA256, unpack)
}

func (u *unpacker) unpackArchive(ctx context.Context, t *source.Transfer, staging string) (string, error) {
	if err := os.RemoveAll(staging); err != nil {
		return "", err
	}
	if err := t.PrepareFolder(staging); err != nil {
		return "", errors.Join(err, os.RemoveAll(staging))
	}
	root, err := os.OpenRoot(staging)
	if err != nil {
		return "", err
	}
	defer func() { _ = root.Close() }()
	if err := untar(ctx, t.File, root, t.ReserveSpace); err != nil {
		return "", errors.Join(err, os.RemoveAll(staging))
	}
	dir, err := u.sortFiles(ctx, staging)
	if err != nil {
		return "", errors.Join(err, os.RemoveAll(staging))
	}
	return dir, nil
}

// untar extracts below root; os.Root refuses paths that escape it. It calls reserveSpace before each write.
func untar(ctx context.Context, r io.Reader, root *os.Root, reserveSpace func(bytes int64) error) error {
	plain, err := snapshotfile.Decompress(r)
	if err != nil {
		return err
	}
	defer plain.Close()
	if bytes.HasPrefix(plain.Head, []byte(snapshotfile.Magic)) {
		return hint.New("it is a chain snapshot", "use bootstrap.snapshot instead")
	}
	if err := snapshotfile.CheckFormat(plain.Head); err != nil {
		return err
	}
	if format := inflate.Format(plain.Head); format != inflate.Tar {
		return hint.With(fmt.Errorf("it is compressed a second time, with %s", format),
			"unpack it once, and use the resulting file")
	}
	t := tar.NewReader(plain)
	for n := 0; ; n++ {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF):
			return inflate.ReadTrailer(plain)
		case err != nil && !errors.Is(err, tar.ErrInsecurePath): // names are checked below
			return fmt.Errorf("it cannot be read: %w", err)
		case n > maxArchiveEntries:
			return fmt.Errorf("it contains more than %d files", maxArchiveEntries)
		}
		name := filepath.Clean(strings.TrimSuffix(h.Name, "/"))
		switch {
		case h.Typeflag == tar.TypeXGlobalHeader, name == ".":
			continue
		case !filepath.IsLocal(name) || strings.ContainsRune(h.Name, 0):
			return hint.With(fmt.Errorf("%.200q points outside the archive", h.Name),
				"do not use this archive, and find out where it comes from")
		}
		if err := reserveSpace(entrySize); err != nil {
			return err
		}
		switch h.Typeflag {
		case tar.TypeDir:
			err = root.MkdirAll(name, 0o755)
		case tar.TypeReg, tar.TypeGNUSparse, tar.TypeCont:
			err = unpackFile(ctx, t, root, name, reserveSpace)
		default:
			err = hint.With(fmt.Errorf("the entry %.200q is neither a file nor a folder", h.Name),
				"create the archive without links")
		}
		if err != nil {
			return err
		}
	}
}

func unpackFile(
	ctx context.Context, r io.Reader, root *os.Root, name string, reserveSpace func(bytes int64) error,
) error {
	if err := root.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%.200q is in the archive twice", name)
	} else if err != nil {
		return err
	}
	return errors.Join(source.CopySparse(ctx, f, r, reserveSpace), f.Close())
}
