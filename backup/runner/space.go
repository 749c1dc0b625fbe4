package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/backup/nodedata"
	"roundtable/chain/nodeargs"
	"roundtable/internal/clock"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/panics"
	"roundtable/internal/proc"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/node/source"
)

// diskSpace does all disk and memory accounting. It checks that a task fits without taking resources that nodeos needs.
// space_sizes.go estimates state and snapshot sizes, and space_needs.go lists each task's requirements.
type diskSpace struct {
	node   *local.Node
	paths  nodedata.Paths
	free   func(dir string) (uint64, error) // bytes available to this user
	memory func() (proc.Memory, error)      // nil means this host's memory
	log    *slog.Logger                     // used only by checkStateFrom
}

// need is the space required in a folder. The folder may not exist yet.
type need struct {
	label, dir string
	bytes      int64
}

// work is a task's peak resource use. Needs on the same disk add up, and those on a tmpfs also count as memory.
type work struct {
	needs         []need
	memory        int64  // bytes of RAM, excluding tmpfs files
	optional      bool   // optional work must also leave a safety margin
	mayUseSwap    bool   // may use swap, and evict the node's state from the page cache
	ignoresMemory bool   // there is no running node to protect
	advice        string // overrides the default hint for a shortage
}

const (
	// marginDivisor sets the fraction of a disk that optional work leaves free above nodeos' threshold. If free space
	// falls into that margin, the watchdog hands off production. The margin also protects the raft log on a disk that
	// nodeos does not use.
	marginDivisor = 100
	maxBytes      = 1 << 60 // so that sums of sizes do not overflow
	guardInterval = 250 * time.Millisecond
)

var errNoRoom = source.ErrNoRoom

// shortage describes a lack of disk space or memory. It matches errNoRoom.
type shortage struct {
	need           // the total needed; dir is "" for memory
	free, reserved int64
}

func (s *shortage) missing() int64 { return s.bytes + s.reserved - s.free }

func (s *shortage) Is(target error) bool { return target == errNoRoom }

func (s *shortage) Error() string {
	if s.dir == "" {
		return "not enough memory: " + s.details()
	}
	return errNoRoom.Error() + ": " + s.details()
}

func (s *shortage) details() string {
	text := fmt.Sprintf("%s are missing for %s: ", textutil.FormatSize(s.missing()), s.label)
	if s.bytes > 0 {
		text += textutil.FormatSize(s.bytes) + " are needed and "
	}
	return text + fmt.Sprintf("%s must be left for nodeos, but only %s are free in %s",
		textutil.FormatSize(s.reserved), textutil.FormatSize(s.free), cmp.Or(s.dir, "memory"))
}

// check returns a *shortage if the work does not fit, or another error if measuring fails.
func (d diskSpace) check(w work) error {
	memory := w.memory
	usesMemory := w.memory > 0
	var names []string
	for _, n := range sumByDisk(w.needs) {
		if err := d.checkDisk(w, n); err != nil {
			return err
		}
		if inMemory(n.dir) {
			memory += n.bytes
			usesMemory = true
		}
		names = append(names, n.label)
	}
	if !usesMemory || w.ignoresMemory {
		return nil
	}
	return d.checkMemory(w, need{label: strings.Join(names, " and "), bytes: memory})
}

// sumByDisk returns one summed need per disk, whose dir is an existing folder.
func sumByDisk(needs []need) (sums []need) {
	for _, n := range needs {
		n.dir = fsutil.NearestExisting(n.dir)
		if i := slices.IndexFunc(sums, func(sum need) bool { return node.SameDisk(sum.dir, n.dir) }); i >= 0 {
			sums[i].label += " and " + n.label
			sums[i].bytes += n.bytes
		} else {
			sums = append(sums, n)
		}
	}
	return sums
}

func (d diskSpace) checkDisk(w work, n need) error {
	free, err := d.free(n.dir)
	if errors.Is(err, fsutil.ErrUnknownSpace) { // never measurable, so nodeos enforces no threshold there either
		return nil
	} else if err != nil {
		return err
	}
	s := &shortage{need: n, free: int64(min(free, maxBytes)), reserved: d.reserve(n.dir)}
	if disk, err := fsutil.SpaceOf(n.dir); err == nil && w.optional {
		s.reserved += int64(disk.Total / marginDivisor)
	}
	if s.missing() <= 0 {
		return nil
	}
	return hint.With(s, cmp.Or(w.advice, d.diskAdvice()))
}

func (d diskSpace) checkMemory(w work, n need) error {
	m, err := d.freeMemory()
	if err != nil {
		return err
	}
	s := &shortage{need: n, free: m.Available}
	if w.mayUseSwap {
		s.free += m.Swap
	} else {
		state := d.state()
		s.reserved = withGrowth(state.bytes()) - state.bytes()
		if !inMemory(d.paths.Layout().State) {
			s.reserved += state.cached()
		}
	}
	if s.missing() <= 0 {
		return nil
	}
	return hint.With(s, cmp.Or(w.advice, "add memory or swap, or raise the service's memory limit"))
}

func (d diskSpace) freeMemory() (proc.Memory, error) {
	if d.memory != nil {
		return d.memory()
	}
	return proc.FreeMemory(os.DirFS("/"))
}

// inMemory reports whether a folder is on a tmpfs.
func inMemory(dir string) bool {
	disk, err := fsutil.SpaceOf(fsutil.NearestExisting(dir))
	return err == nil && disk.Type == unix.TMPFS_MAGIC
}

// guarded checks that the work fits, then runs it, canceling it as soon as it cuts into the reserved space or memory:
// sizes may be underestimated, and other processes write to the same disks.
func (d diskSpace) guarded(ctx context.Context, w work, run func(context.Context) error) error {
	if err := d.check(w); err != nil {
		return err
	}
	// from now on, measured free space reflects the usage
	w.needs = slices.Clone(w.needs)
	w.memory = min(w.memory, 1)
	for i := range w.needs {
		w.needs[i].bytes = 0
	}
	ctx, cancel := context.WithCancelCause(ctx)
	done := make(chan struct{})
	defer func() { cancel(nil); <-done }()
	go func() {
		defer close(done)
		defer panics.Recover(ctx)
		for clock.Sleep(ctx, guardInterval) == nil {
			if err := d.check(w); errors.Is(err, errNoRoom) {
				cancel(err)
			}
		}
	}()
	err := run(ctx)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, errNoRoom) {
		return fmt.Errorf("stopped to protect the node: %w", cause)
	}
	return err
}

// reserve returns how much must stay free on a folder's disk: the threshold below which nodeos stops, plus the part of
// its state that it has yet to write there.
func (d diskSpace) reserve(dir string) int64 {
	if d.node.Supervisor == nil || d.unknownThreshold() { // no node, as in file-only tests
		return 0
	}
	keep := int64(min(d.node.Supervisor.Reserved(dir), maxBytes))
	if node.SameDisk(dir, d.paths.Layout().State) {
		keep += d.state().unwritten()
	}
	return keep
}

func (d diskSpace) diskAdvice() string {
	return "free some space there; data that an earlier restore moved aside is in " + d.paths.Data(nodedata.AsideFolder)
}

// disk returns the limits for a download or a copy.
func (d diskSpace) disk() source.Disk {
	return source.Disk{Free: d.free, Reserve: d.reserve, Advice: d.diskAdvice()}
}

// unknownThreshold reports whether the operator has set nodeos' free-space threshold, but there is no config.ini to
// read it from, because the node was never started. On error the template counts as not setting it, and the node's
// start reports the file.
func (d diskSpace) unknownThreshold() bool {
	c := d.paths.Config().Node
	if fsutil.IsPresent(filepath.Join(c.ConfigDir, "config.ini")) {
		return false
	}
	file, _ := d.paths.Config().Template()
	template, _ := textfile.ReadBytes(file)
	const prefix = "resource-monitor-"
	inArgs := func(o nodeargs.Option) bool { return strings.HasPrefix(o.Name, prefix) }
	return strings.Contains(string(template), prefix) || slices.ContainsFunc(nodeargs.Parse(c.Args), inArgs)
}
