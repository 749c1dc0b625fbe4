package archive

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"roundtable/backup"
	"roundtable/node/reader/storemark"
)

var (
	// ErrContradiction means that a block is incompatible with the archive's final blocks.
	ErrContradiction = errors.New("the block contradicts a final block")
	// ErrOtherChain means that the store has another chain's ID marker or blocks. Nothing more is uploaded to it.
	ErrOtherChain = storemark.ErrOtherChain
	// ErrReopen means that an fsync failed. Only reopening the archive shows which blocks reached the disk.
	ErrReopen = errors.New("the reader must restart to check its blocks")
	// ErrClosed is returned after Close.
	ErrClosed = errors.New("the archive is closed")
)

// Config configures an Archive.
type Config struct {
	Dir       string   // the archive's folder, created if necessary; may be a hidden folder in a file:// store
	Store     string   // a store URL (see package backup/store)
	Env       []string // the store's credentials, as from store.ReadEnv
	EnvFile   string   // the source of Env; reread when it changes
	Suffix    string   // suffix of one-block file names (see dbin.Suffix); "" = "default"
	Start     uint32   // the first block to keep; 0 = whichever block arrives first
	Stop      uint32   // the last block to keep; 0 = no limit
	OneBlocks bool     // upload each block as a one-block file too
	// PruneOneBlocks deletes the one-block files with our suffix some time after their bundle has reached the store.
	PruneOneBlocks bool

	// ChainID returns the chain's id, or "" while it is unknown. Without an id, only the store's blocks identify its
	// chain.
	ChainID func() string
	// Patience is how long Finish and Throttle wait for a failing store or disk. If it is 0, they wait until their
	// context ends.
	Patience time.Duration
	Log      *slog.Logger // nil = discard

	// For tests.
	openStore   func(context.Context) (backup.Store, error)
	segmentSize int64
}

// Range is an inclusive range of block numbers.
type Range struct{ First, Last uint32 }

// Status describes an Archive. A block number of 0 means none.
type Status struct {
	First, Final, Head uint32
	HeadTime           time.Time
	Bundled            uint32 // the last block of the highest bundle, uploaded or not
	Uploaded           uint32 // the last block of the highest bundle that is known to be in the store

	// Pending uploads: bundles, one-block files and forked blocks.
	SpooledFiles int
	SpooledBytes int64
	Lag          time.Duration // how long the oldest pending upload has waited

	Uploads        uint64 // files that have reached the store since Open, or were found there
	UploadFailures uint64 // failed attempts to upload to the store or to search it

	StoreError    error    // from the last attempt; nil after a success. See store.Hint.
	DiskError     error    // from the last attempt to write a bundle; nil after a success
	Gaps          []Range  // missing blocks, in ascending order
	Unchecked     []Range  // blocks whose bundles are assumed to be in the store, but not yet listed
	Conflicts     []string // files in the store that are damaged or differ from ours, each with the reason
	ConflictCount int      // the number of such files, which may be more than Conflicts lists
	FirstConflict string   // the name of one of the conflicting files
	StopFinal     bool     // the stop block is irreversible; there may still be gaps
}
