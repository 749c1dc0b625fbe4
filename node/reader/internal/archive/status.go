package archive

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"time"

	"roundtable/node/reader/internal/dbin"
)

// maxListedConflicts limits the conflicts shown in the status and the log.
const maxListedConflicts = 20

// Status returns the current state.
func (a *Archive) Status() Status {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := &a.chain
	span := c.span()
	s := Status{
		First: span.First, Final: span.Final.Number(), Head: span.Head.Number(), HeadTime: span.Head.Time,
		Bundled:  c.bundled.last(),
		Uploaded: c.bundled.without(a.spool.blocks()).last(),
		Uploads:  a.uploads, UploadFailures: a.uploader.failure.Load().count,
		StoreError: a.uploader.lastError(),
		DiskError:  a.packer.lastError(),
		Gaps:       c.gaps(),
		Unchecked:  a.unchecked(),
		StopFinal:  c.stopIsFinal(),
	}
	now := time.Now()
	count := func(files int, bytes int64, since time.Time) {
		s.SpooledFiles += files
		s.SpooledBytes += bytes
		s.Lag = max(s.Lag, now.Sub(since))
	}
	for _, b := range a.spool.bundles {
		count(1, b.size, b.made)
		if err := a.spool.sizeError(b.base); err != nil {
			s.Conflicts = append(s.Conflicts, err.Error())
		}
	}
	for _, r := range c.readyToBundle() {
		s.SpooledFiles += int(r.Last-r.First)/dbin.BundleSize + 1
		for number := r.First; number <= r.Last; number++ {
			s.SpooledBytes += int64(c.finalEntry(number).size)
		}
	}
	// Unwritten bundles count as lag only while writing is failing. The age of their blocks is not a useful measure,
	// since the blocks may have been reversible for a long time.
	if f := a.packer.failure.Load(); f.err != nil {
		s.Lag = max(s.Lag, now.Sub(f.since))
	}
	for _, u := range a.pendingUploads() {
		count(bits.OnesCount8(uint8(u.files)), int64(u.size), u.added)
	}
	s.ConflictCount = len(s.Conflicts) + len(a.conflicts)
	for i, name := range slices.Sorted(maps.Keys(a.conflicts)) {
		if i == maxListedConflicts {
			s.Conflicts = append(s.Conflicts, fmt.Sprintf("%d more files", len(a.conflicts)-i))
			break
		}
		s.Conflicts = append(s.Conflicts, a.conflicts[name].err.Error())
		s.FirstConflict = cmp.Or(s.FirstConflict, name)
	}
	return s
}
