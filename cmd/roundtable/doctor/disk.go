package doctor

import (
	"context"
	"math"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/internal/textutil"
	"roundtable/node"
)

const (
	minHomeSpace         = 64 << 20 // bytes; with less, raft soon cannot save a snapshot
	recommendedHomeSpace = 1 << 30
	maxFsyncLatency      = 10 * time.Millisecond
)

func size(bytes uint64) string { return textutil.FormatSize(int64(min(bytes, math.MaxInt64))) }

func (e *exam) checkSpace() {
	statfs := func(dir string, st *unix.Statfs_t) error { return e.Host.Statfs(fsutil.NearestExisting(dir), st) }
	l := e.checkFor("disk space", "")
	home := e.cfg.Manager.Home
	var spaces []node.Space
	if e.nodePreview != nil {
		spaces = e.nodePreview.Spaces(func(dir string, st *unix.Statfs_t) error {
			err := statfs(dir, st)
			if err != nil { // Spaces leaves the folder out
				l.unknown("%s: %v", dir, err)
			}
			return err
		})
	} else if e.cfg.HasNode() {
		l.unknown("nodeos' data folders are unknown")
	}
	var seen []string
	onSeenDisk := func(path string) bool {
		path = fsutil.NearestExisting(path)
		return slices.ContainsFunc(seen, func(dir string) bool { return node.SameDisk(dir, path) })
	}
	for _, s := range spaces {
		if onSeenDisk(s.Dir) {
			continue
		}
		seen = append(seen, fsutil.NearestExisting(s.Dir))
		e.checkNodeSpace(s)
	}

	space, err := fsutil.SpaceWith(statfs, home)
	switch free := space.Available; {
	case err != nil:
		l.unknown("%s: %v", home, err)
	case free < minHomeSpace:
		l.fail("free some space", "%s has %s free; a manager that cannot write its raft log stops", home, size(free))
	case onSeenDisk(home):
	case free < recommendedHomeSpace:
		l.warn("free some space", "%s has %s free; a manager should have %s",
			home, size(free), size(recommendedHomeSpace))
	default:
		l.ok("%s has %s free", home, size(free))
	}
}

func (e *exam) checkNodeSpace(s node.Space) {
	const fix = "free some space, or move node.data_dir to a larger disk"
	l := e.checkFor("disk space", "")
	layout := e.nodePreview.Layout()
	var state unix.Stat_t
	if node.SameDisk(fsutil.NearestExisting(s.Dir), fsutil.NearestExisting(layout.Snapshots)) {
		_ = unix.Stat(filepath.Join(layout.State, "shared_memory.bin"), &state) // if the file is missing, copySize is 0
	}
	switch copySize := uint64(state.Blocks) * 512; {
	case s.Tight():
		l.fail(fix, "%v", s)
	case s.Free-s.Least < copySize:
		l.warn(fix, "%v; snapshots and backups need up to %s more", s, size(copySize))
	default:
		l.ok("%s has %s free of %s (nodeos stops at %s)", s.Dir, size(s.Free), size(s.Size), size(s.Least))
	}
}

// checkFsync measures the raft log's disk. A single slow write does not fail the check.
func (e *exam) checkFsync(ctx context.Context) {
	const fix = "put the home on a local SSD that nothing else keeps busy"
	l := e.checkFor("fsync", "")
	dir := fsutil.NearestExisting(e.cfg.RaftDir())
	if point, volatile := e.Host.Mount(nodefiles.Resolve(dir)); volatile && !e.cfg.Sandbox {
		l.warn("put the home on a disk", "%s is in memory, so a reboot loses the raft log", point)
		return
	}
	samples, err := e.Host.Fsync(ctx, dir)
	if err != nil {
		l.unknown("%v", err)
		return
	}
	slices.Sort(samples)
	median := samples[len(samples)/2]
	slowest := samples[len(samples)-1]
	measured := "median " + millis(median) + ", slowest " + millis(slowest)
	switch {
	case median >= e.cfg.Raft.Heartbeat.D():
		l.fail(fix, "%s in %s; that is longer than raft.heartbeat", measured, dir)
	case median >= maxFsyncLatency:
		l.warn(fix, "%s in %s; it should be below %s", measured, dir, maxFsyncLatency)
	case samples[len(samples)*3/4] >= maxFsyncLatency:
		l.warn(fix, "%s in %s; a quarter of the writes take %s or more", measured, dir, maxFsyncLatency)
	default:
		l.ok("%s over %d writes (limit %d ms)", measured, len(samples), maxFsyncLatency.Milliseconds())
	}
}
