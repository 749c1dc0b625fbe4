package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"roundtable/backup/nodedata"
	"roundtable/chain/snapshotfile"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/source"
)

// An archive or a script may bring any files, and a swap installs only the folders that it knows. A node that silently
// lacks the rest may replay for weeks, or never start. So each file must be in such a folder, be a chain snapshot, or be
// junk, which the log names. Any other file makes the source invalid.

// stagedSnapshots is the folder in new data where sortFiles puts its chain snapshots.
const stagedSnapshots = "snapshots"

// logJunk returns a function that names a source's file which is not used.
func logJunk(log *slog.Logger) func(name string) {
	return func(name string) { log.Info("passing over a file of the source that is not chain data", "file", name) }
}

// sortFiles prepares what an archive or a script has written to staging, and returns the folder with the chain data.
// It deletes the junk, and unpacks every chain snapshot into stagedSnapshots, under the name that nodeos would give it.
func (u *unpacker) sortFiles(ctx context.Context, staging string) (string, error) {
	names, err := u.dropJunk(staging)
	if err != nil {
		return "", err
	}
	root, err := chainRoot(staging)
	if err != nil {
		return "", err
	}
	if root == "" {
		return "", noChainDataError(names)
	}
	for _, name := range names {
		path := filepath.Join(staging, name)
		inRoot, _ := filepath.Rel(root, path) // both are below staging
		switch {
		case packedDataFile.MatchString(filepath.Base(name)):
			err = hint.With(fmt.Errorf("%.200q is packed, so nodeos would not read it", name), "supply it unpacked")
		case nodedata.IsInstalled(inRoot) && !strings.Contains(filepath.Base(name), "snapshot"):
		default:
			err = u.stageSnapshot(ctx, path, name, filepath.Join(root, stagedSnapshots))
		}
		if err != nil {
			return "", err
		}
	}
	return root, u.data.SyncTree(root)
}

var packedDataFile = regexp.MustCompile(`^(blocks\.(log|index)|shared_memory\.bin)\.(gz|tgz|zst|xz|bz2|lz4|zip|7z|tar)`)

// dropJunk deletes the junk below a folder, and returns the relative paths of the other files.
func (u *unpacker) dropJunk(dir string) (names []string, err error) {
	passOver := logJunk(u.log)
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.IsDir():
			return err
		case snapshotfile.IsJunk(name):
			passOver(name)
			return os.Remove(filepath.Join(dir, name))
		}
		names = append(names, name)
		return nil
	})
	return names, err
}

// chainRoot returns the topmost folder of a tree that has blocks or a state, or "" if there is none.
func chainRoot(staging string) (string, error) {
	for queue := []string{staging}; len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		c, err := node.Holds(dir)
		if err != nil {
			return "", err
		}
		if !c.Empty() {
			return dir, nil
		}
		for _, name := range nodedata.Subfolders(dir) {
			queue = append(queue, filepath.Join(dir, name))
		}
	}
	return "", nil
}

// noChainDataError refuses a source that has these files, but neither blocks nor a state.
func noChainDataError(names []string) error {
	const advice = "it must have blocks/blocks.log or state/shared_memory.bin, unpacked; " +
		"for a chain snapshot alone, use bootstrap.snapshot"
	const shown = 5
	switch {
	case len(names) == 0:
		return hint.New("no chain data found", advice)
	case len(names) > shown:
		return hint.With(fmt.Errorf("no chain data found in %.200q and %d more", names[:shown], len(names)-shown), advice)
	}
	return hint.With(fmt.Errorf("no chain data found in %.200q", names), advice)
}

// stageSnapshot moves a chain snapshot into a folder, unpacked and verified. name is the file's path in its source.
func (u *unpacker) stageSnapshot(ctx context.Context, path, name, dir string) error {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return errors.Join(fmt.Errorf("%.200q is not a regular file", name), err)
	}
	from, err := source.Parse(path, "")
	if err != nil {
		return err
	}
	t := &source.Transfer{From: from, Disk: u.space.disk(), Report: u.progress(name), PassOver: logJunk(u.log)}
	plain, err := t.Snapshot(ctx, source.Destination{Path: filepath.Join(dir, ".unpacked")})
	localFault := isFileError(err) || errors.Is(err, errNoRoom) || ctx.Err() != nil
	switch {
	case err != nil && !localFault && !snapshotfile.HasSnapshotName(name):
		return hint.With(fmt.Errorf("%.200q would not be used: it is not a chain snapshot, or in a folder of chain data", name),
			"remove it from the source, or unpack what the node needs into its data folder yourself")
	case err != nil:
		return fmt.Errorf("%.200q: %w", name, err)
	}
	id := describeSnapshot(plain).ID
	if id == "" {
		return hint.With(fmt.Errorf("cannot tell the block of the chain snapshot %.200q", name),
			"name it as nodeos does: snapshot-BLOCK_ID.bin")
	}
	if plain != path {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	staged := filepath.Join(dir, "snapshot-"+id+".bin")
	return os.Rename(plain, staged)
}
