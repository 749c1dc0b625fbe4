package nodeargs

import (
	"fmt"
	"io/fs"
	"strconv"

	"roundtable/internal/proc"
)

// nodeos enlarges its state database before trying to map it, and never shrinks it, so reverting an excessive setting
// leaves the file too large (fact 80 in docs/design/nodeos.md). This file checks the size against the host's memory.

// StateSizeOption sets the size, in MiB.
const StateSizeOption = "chain-state-db-size-mb"

// StateSetup describes how a node stores its state.
type StateSetup struct {
	MiB  uint64
	Mode string // database-map-mode
}

// StateSetupOf returns the setup configured by a node's settings.
func StateSetupOf(settings []Setting) StateSetup {
	s := StateSetup{MiB: 1024, Mode: "mapped"}
	text, _ := Lookup(settings, StateSizeOption)
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		s.MiB = n
	}
	if mode, ok := Lookup(settings, "database-map-mode"); ok {
		s.Mode = mode
	}
	return s
}

// Limit returns the largest size that the host allows in this mode, in MiB, or 0 if there is no known limit. root is
// the file system's root.
func (s StateSetup) Limit(root fs.FS) uint64 {
	switch host := proc.InstalledMemory(root); {
	case s.Mode == "locked":
		return host.RAM >> 20
	case s.Mode == "heap", s.Mode == "mapped_private" && !host.Overcommits:
		return (host.RAM + host.Swap) >> 20
	}
	return 0
}

// Check returns an error if the state cannot fit.
func (s StateSetup) Check(root fs.FS) error {
	if limit := s.Limit(root); limit != 0 && s.MiB > limit {
		return fmt.Errorf("%s = %d does not fit: with database-map-mode = %s, this host's memory allows at most %d",
			StateSizeOption, s.MiB, s.Mode, limit)
	}
	return nil
}

// NextStateSize returns the size to recommend for a state that is filling up: 25% more, capped by limit unless that is
// 0.
// It returns 0 if the limit leaves too little room to be worth a restart.
func NextStateSize(size, limit uint64) uint64 {
	next := size + size/4
	if limit != 0 {
		next = min(next, limit-limit/10) // the rest is for nodeos itself and the system
	}
	if next < size+size/16 {
		return 0
	}
	return next
}
