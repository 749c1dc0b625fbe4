package startplan

import (
	"time"

	"roundtable/chain/nodefiles"
)

// Facts holds everything that Choose knows about a node.
type Facts struct {
	State   State
	Log     Log
	History nodefiles.History
	// WritesHistory means that the node is configured to keep history (see History), even if it has none now.
	WritesHistory bool

	Snapshots []Snapshot // snapshots of the node's chain that are on this host
	Backup    Backup     // what an automatic restore would use; zero if none
	Initial   Initial
}

// State is the condition of a node's state.
type State int

// The possible conditions.
const (
	Good       State = iota // nodeos has not rejected it
	Dirty                   // dirty or otherwise corrupt
	Missing                 // deleted, or lost with a tmpfs
	Unfinished              // left by a first start that failed
	OtherBuild              // another version of nodeos, or a larger host, can load it
	BadLog                  // it may be intact, but nodeos has rejected the block log
)

// Log describes a block log and its retained segments.
type Log struct {
	First, Last uint32 // both 0 if it has no blocks or no index
	Unindexed   bool   // it may hold blocks that First and Last do not include
	Replayable  bool   // it has all blocks from the genesis
}

// Empty reports whether the log is known to have no blocks.
func (l Log) Empty() bool { return l.Last == 0 && !l.Unindexed }

// Snapshot is a chain snapshot on the node's host.
type Snapshot struct {
	Path      string
	Block     uint32 // 0 if unknown
	Made      time.Time
	Own       bool // the node made it, or has started from it
	OtherFork bool // the block log has a different block at that number
	Tried     bool // nodeos failed to load it, perhaps because of the block log
}

// Backup is a backup in the cluster's catalog.
type Backup struct {
	ID        string
	Block     uint32
	First     uint32 // the first block of its log; 0 if it has none
	Size      int64
	Made      time.Time
	Snapshot  bool // a chain snapshot, not blocks and state
	Preferred bool // preferred over any replay, because backup.auto_restore is "first"
	Late      bool // the node has already waited for a restore that failed or never came
}

// Initial is the source that the configuration names for a node without data.
type Initial struct {
	Source Source // Nothing, or any of Named through Arguments
	New    bool   // the node has never started successfully from it
	// Made is the estimated date of its content. It is zero for a genesis, and for other sources that cannot be newer
	// than the node's own snapshots.
	Made time.Time
}
