package command

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
	"roundtable/internal/private"
	"roundtable/internal/stuck"
	"roundtable/jobs/runner"
	"roundtable/jobs/spec"
)

// A thread that waits for a network share may be unkillable, and the manager could then not exit for a reload. So the
// manager stays out of the shares that a command does not use, and sends a launcher ahead into those that it does.

func ownMounts() nodefiles.Mounts {
	all, _ := nodefiles.ReadMounts(nodefiles.OwnMountInfo) // without /proc, no launcher starts either
	return all
}

// pathsOnShares returns the paths that a command names on shares.
func pathsOnShares(mounts nodefiles.Mounts, c spec.Command) []string {
	paths := slices.Concat(c.Run, c.Remove, c.Read, c.Write, filepath.SplitList(c.Env["PATH"]))
	return slices.DeleteFunc(paths, func(path string) bool { return mounts.ShareOf(path) == "" })
}

// awaitShares returns once the shares that a command uses have answered.
func awaitShares(ctx context.Context, c spec.Command, a runner.Attempt) error {
	paths := pathsOnShares(ownMounts(), c)
	if len(paths) == 0 {
		return nil
	}
	discard := newOutput(func(private.Output) {}, c.Output, ignoreLine)
	err := launch(ctx, plan{Touch: paths}, nil, discard, a.Until)
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", strings.Join(paths, ", "), stuck.ErrNoAnswer)
	}
	return err
}

// touch is the launcher's part of awaitShares. Any answer will do, since planning reports a wrong path.
func touch(paths []string) {
	for _, path := range paths {
		_, _ = os.Stat(path)
		//nolint:forbidigo // fsutil.Statfs would stop waiting, and the caller has its own limit
		_ = unix.Statfs(filepath.Dir(path), new(unix.Statfs_t)) // unlike stat, this is not answered from a cache
	}
}

// resolveShared resolves the guard's shared folders. It enters only the shares that the command uses.
func (g Guard) resolveShared(mounts nodefiles.Mounts, c spec.Command) (targets []string) {
	used := pathsOnShares(mounts, c)
	for _, path := range g.Shared {
		target, share := mounts.ResolveUntilShare(path)
		isUsed := slices.ContainsFunc(used, func(other string) bool { return mounts.ShareOf(other) == share })
		if share == "" || isUsed {
			target = nodefiles.Resolve(path)
		}
		targets = append(targets, target)
	}
	return targets
}

var secretTargets stuck.Cache[string]

// resolveSecret resolves a secret's path, even on a share, where it may be a link to a file that commands can reach.
// While the share hangs, the last target stays protected.
func resolveSecret(mounts nodefiles.Mounts, path string) string {
	target, share := mounts.ResolveUntilShare(path)
	if share == "" {
		return nodefiles.Resolve(path)
	}
	if last, known := secretTargets.Get(path, func() string { return nodefiles.Resolve(path) }); known {
		return last
	}
	return target
}
