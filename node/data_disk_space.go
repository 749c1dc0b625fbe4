package node

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/backoff"
	"roundtable/internal/fsutil"
	"roundtable/internal/textutil"
)

// Space is the free space of a file system, and the minimum (Least) below which resource_monitor_plugin stops nodeos
// (fact 15).
type Space struct {
	Dir               string
	Size, Free, Least uint64 // bytes
}

// Tight reports whether nodeos would stop for lack of space.
func (s Space) Tight() bool { return s.Free < s.Least }

// String formats the space for display.
func (s Space) String() string {
	free := int64(min(s.Free, math.MaxInt64))
	least := int64(min(s.Least, math.MaxInt64))
	return fmt.Sprintf("%s has %s free, and nodeos requires %s", s.Dir, textutil.FormatSize(free), textutil.FormatSize(least))
}

// minFreeBytes is the minimum free space if nodeos is configured not to stop on a full disk. With a memory-mapped
// state, a full disk would cause a SIGBUS.
const minFreeBytes = 64 << 20

// Spaces returns the free space and threshold of each file system that holds node data.
func (s *Supervisor) Spaces() (all []Space) {
	return s.spacesOf(s.monitoredDirs()...)
}

func (s *Supervisor) monitoredDirs() []string {
	return nodefiles.DirsOf(s.cfg.ConfigDir, s.cfg.DataDir, s.settings("")).Monitored()
}

// spacesOf returns the distinct file systems of dirs, skipping missing folders.
func (s *Supervisor) spacesOf(dirs ...string) (all []Space) {
	percent := uint64(90)
	absolute := uint64(0)
	shutsDown := true
	for _, set := range s.settings("resource-monitor-") {
		n, _ := strconv.ParseUint(set.Value, 10, 32)
		switch set.Key {
		case "resource-monitor-space-threshold":
			percent = min(n, 100)
		case "resource-monitor-space-absolute-gb":
			absolute = n << 30
		case "resource-monitor-not-shutdown-on-threshold-exceeded":
			on, ok := nodeargs.Bool(set.Value)
			shutsDown = ok && !on
		}
	}
	var seen []unix.Fsid
	for _, dir := range dirs {
		disk, err := fsutil.SpaceWith(s.cfg.Statfs, dir)
		if err != nil || (slices.Contains(seen, disk.ID) && disk.ID != (unix.Fsid{})) {
			continue
		}
		seen = append(seen, disk.ID)
		space := Space{Dir: dir, Size: disk.Total, Free: disk.Available, Least: disk.Total / 100 * (100 - percent)}
		if absolute > 0 {
			space.Least = absolute
		}
		if !shutsDown {
			space.Least = min(space.Least, minFreeBytes)
		}
		all = append(all, space)
	}
	return all
}

// Reserved returns the free bytes that nodeos requires on dir's disk, or 0 if it has no data there.
func (s *Supervisor) Reserved(dir string) uint64 {
	var watched []string
	for _, own := range s.monitoredDirs() {
		watched = append(watched, fsutil.NearestExisting(own)) // nodeos may not have created the folder yet
	}
	for _, one := range s.spacesOf(watched...) {
		if SameDisk(dir, one.Dir) {
			return one.Least
		}
	}
	return 0
}

// SameDisk reports whether two existing folders are on one file system.
func SameDisk(a, b string) bool { return nodefiles.SameDevice(a, b) }

const stateGuard = "chain-state-db-guard-size-mb"

// StateGuard returns the free bytes in the state database below which nodeos stops.
func (s *Supervisor) StateGuard() uint64 {
	mb := uint64(128)
	for _, set := range s.settings(stateGuard) {
		if n, err := strconv.ParseUint(set.Value, 10, 32); err == nil {
			mb = n
		}
	}
	return mb << 20
}

// Settings returns the settings that the node was last started with, without config.ini's lists of accounts, and
// separately the command-line ones. On error config.ini counts as empty, as before the first start.
func (s *Supervisor) Settings() (all, args []Setting) {
	s.mu.Lock()
	line := nodeargs.Parse(s.lastArgs)
	s.mu.Unlock()
	file, _ := nodeargs.ReadINI(filepath.Join(s.cfg.ConfigDir, "config.ini"))
	return nodeargs.Merge(file, line), nodeargs.Merge(nil, line)
}

// settings returns the config.ini and command-line settings whose keys have the prefix; later ones take precedence.
func (s *Supervisor) settings(prefix string) []Setting {
	all, _ := s.Settings()
	return slices.DeleteFunc(all, func(set Setting) bool { return !strings.HasPrefix(set.Key, prefix) })
}

// fullDiskReason describes a file system that is too full for the node, or returns "".
func (s *Supervisor) fullDiskReason() string {
	for _, one := range s.Spaces() {
		if one.Tight() {
			return "the disk is full: " + one.String()
		}
	}
	return ""
}

// causedByFullDisk reports whether the exit was due to a full disk, hit by either nodeos or the manager.
func (e Exit) causedByFullDisk() bool {
	noSpace := func(line string) bool { return strings.Contains(strings.ToLower(line), unix.ENOSPC.Error()) }
	return e.Cause == CauseDiskFull || e.Cause == CauseSIGBUS || noSpace(e.Detail) || slices.ContainsFunc(e.Lines, noSpace)
}

// holdPollInterval is how often a holdCondition is rechecked.
const holdPollInterval = 2 * time.Second

// holdCondition describes a condition that delays a node's automatic start.
type holdCondition struct {
	cause      Cause // selects Status.Hint
	logMessage string
	suffix     string        // appended to Status.Reason
	why        func() string // the current reason; "" if the node may start
	awaitClear func(context.Context)
}

func waitForSpace(why func() string) holdCondition {
	return holdCondition{CauseDiskFull, "node is not started before there is room",
		"; it restarts when there is enough space", why, nil}
}

// hold keeps the node down until the condition clears or a new order (a start, stop or restart request) arrives.
// Waiting does not use up the crash budget, and the node restarts automatically afterwards.
func (s *Supervisor) hold(ctx context.Context, exit Exit, w holdCondition) {
	s.mu.Lock()
	seq := s.status.servedSeq // an order placed in the meantime takes effect immediately
	s.mu.Unlock()
	lastReason := ""
	for text := w.why(); text != "" && ctx.Err() == nil && s.currentOrder().seq == seq; text = w.why() {
		if lastReason == "" {
			s.log.Error(w.logMessage, "reason", text, "last", exit.String())
		}
		if text != lastReason {
			lastReason = text
			s.set(func(st *Status) {
				st.State = StateBackoff
				st.servedSeq = seq
				st.Hint = w.cause.hint()
				st.Next = s.cfg.Now().Add(holdPollInterval)
				st.Reason = text + w.suffix
			})
		}
		s.idleUntil(ctx, seq, w.awaitClear)
	}
}

// idleUntil waits for a request newer than seq, or until gone() returns. A nil gone waits at most holdPollInterval.
func (s *Supervisor) idleUntil(ctx context.Context, seq uint64, gone func(context.Context)) {
	if gone == nil {
		s.idle(ctx, seq, holdPollInterval)
		return
	}
	watch, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { defer close(done); defer cancel(); gone(watch) }()
	s.idle(watch, seq, 0)
	cancel()
	<-done
}

// backOffFullDisk waits longer each time nodeos reports a full disk that Spaces does not show.
func (s *Supervisor) backOffFullDisk(ctx context.Context, exit Exit) {
	if exit.Ran > time.Minute {
		s.fullDiskExits = 0
	}
	s.fullDiskExits++
	b := s.currentTuning().Budget
	until := time.Now().Add(backoff.Delay(b.Min, b.Max, s.fullDiskExits))
	s.hold(ctx, exit, waitForSpace(func() string {
		if !time.Now().Before(until) {
			return ""
		}
		return "nodeos shut down because the disk is full"
	}))
}
