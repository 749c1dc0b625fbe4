package nodefiles

import (
	"fmt"
	"math"
	"strings"
)

// History is the data that is not in a snapshot and can only be rebuilt by a replay from genesis: state history,
// traces, and a relay's full block log. This file determines which history a node keeps, and which chain snapshots are
// compatible with it. A snapshot is compatible ("fits") if nodeos can resume from it without losing blocks from these
// logs or leaving a gap.
//
// history_read.go inspects a node's files.

// HistoryKinds is a set of the logs that count as history.
type HistoryKinds uint8

// The kinds of history. The values are part of the members' reports.
const (
	BlockLog HistoryKinds = 1 << iota // a relay's block log, from block 1
	StateHistory
	Traces
)

// Names returns the kinds' display names.
func (k HistoryKinds) Names() (names []string) {
	for i, name := range []string{"full block log", "state history", "traces"} {
		if k&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// String names the kinds in a sentence, such as "state history and traces".
func (k HistoryKinds) String() string {
	names := k.Names()
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// BlockRange covers the blocks from From to To. It is empty if To is 0 or less than From.
type BlockRange struct {
	From uint32 `json:"f,omitempty"`
	To   uint32 `json:"t,omitempty"`
}

var unboundedRange = BlockRange{To: math.MaxUint32}

// resumableRange returns the blocks whose snapshots are compatible with a log of blocks first to last.
func resumableRange(first, last uint32) BlockRange { return BlockRange{max(first, 1) - 1, last} }

// Empty reports whether the range has no block.
func (r BlockRange) Empty() bool { return r.To == 0 || r.To < r.From }

// Has reports whether a block is in the range.
func (r BlockRange) Has(num uint32) bool { return num != 0 && r.From <= num && num <= r.To }

func (r BlockRange) intersect(other BlockRange) BlockRange {
	return BlockRange{max(r.From, other.From), min(r.To, other.To)}
}

// String describes the range, worded to follow "a chain snapshot of".
func (r BlockRange) String() string {
	return fmt.Sprintf("a block from %d to %d", max(r.From, 1), r.To)
}

// History is the history that a node keeps. The zero value is a node without one. The JSON keys are short because it is
// sent in the members' reports.
type History struct {
	Kinds HistoryKinds `json:"k,omitempty"`
	Fit   BlockRange   `json:"r,omitzero"` // blocks whose snapshots are compatible; empty if a log is unreadable
}

// Kept reports whether the node keeps any history.
func (h History) Kept() bool { return h.Kinds != 0 }

// Allows reports whether the node's state can be rebuilt from a snapshot of block num without losing history.
func (h History) Allows(num uint32) bool { return !h.Kept() || h.Fit.Has(num) }

// AllowsReplay is Allows for a replay from genesis.
func (h History) AllowsReplay() bool { return h.Allows(1) }

// AllowsBackup is Allows for a backup with the given head block. A data backup always replaces the logs.
func (h History) AllowsBackup(snapshot bool, head uint32) bool {
	return !h.Kept() || (snapshot && h.Fit.Has(head))
}

// Survives reports whether the history stays complete after restoring a backup of blocks first to head. A data backup
// may contain a full block log, which the node then extends by syncing, but no state history or traces. Automatic
// restores use AllowsBackup instead, because they leave the logs in place.
func (h History) Survives(snapshot bool, first, head uint32) bool {
	return h.AllowsBackup(snapshot, head) || (!snapshot && h.Kinds == BlockLog && first == 1)
}

// Needs tells the operator which snapshots are compatible.
func (h History) Needs() string {
	if h.Fit.Empty() {
		return "no chain snapshot is compatible: a log cannot be read or the logs have no block in common"
	}
	return "only a chain snapshot of " + h.Fit.String() + " is compatible"
}

// Loss says what happens to the history if all of the node's data is replaced, worded to follow "the restore".
func (h History) Loss() string {
	text := "sets the node's block log aside"
	if h.Kinds&StateHistory != 0 {
		text = "sets the node's block log and state history aside"
	}
	if h.Kinds&Traces != 0 {
		text += ", and may leave a gap in its traces"
	}
	return text
}

// HistoryReport is what a member gossips about its node's history.
type HistoryReport struct {
	History
	// Folder is where to put a compatible snapshot. It is set while the node is down waiting for one.
	Folder string `json:"d,omitempty"`
	// Rejected means that nodeos has refused the current block log.
	Rejected bool `json:"x,omitempty"`
	// Bootstrap means that the node is down because the [bootstrap] source is incompatible with its history.
	Bootstrap bool `json:"b,omitempty"`
}

// Waits reports whether the node is down until its state can be rebuilt without a loss of history.
func (r HistoryReport) Waits() bool { return r.Folder != "" }
