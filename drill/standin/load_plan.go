package standin

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
)

// This file decides how startup proceeds, without any I/O. "N1" and so on refer to docs/design/standin.md.

// An inventory holds the startup inputs. Missing ones are nil.
type inventory struct {
	state    *stateHead
	head     *savedHead  // written by a clean shutdown
	forks    *savedForks // likewise
	log      *logExtent
	snapshot *snapshotFile   // from --snapshot
	genesis  json.RawMessage // from --genesis-json

	forkFile   bool // fork_db.dat exists, even if it is unreadable
	keepsUndo  bool // replayed blocks can be undone like any others
	leap       bool
	stateMiB   int64
	firstBlock uint32 // number of a new chain's first block
}

// A logExtent describes a block log. In an empty one, last is first - 1.
type logExtent struct {
	genesis     json.RawMessage
	first, last uint32
}

func (l *logExtent) has(num uint32) bool { return l.first <= num && num <= l.last }
func (l *logExtent) empty() bool         { return l == nil || l.last < l.first }

// A stateSource is where the node gets its state from.
type stateSource string

const (
	fromGenesis  stateSource = "the genesis"
	fromSnapshot stateSource = "a snapshot"
	fromLastStop stateSource = "the last stop"
)

// A startPlan lists the startup steps, which are the same for every source: start at base, apply the rest of the block
// log, add the reversible blocks, and move to head unless the log is already past it.
type startPlan struct {
	source  stateSource
	genesis *genesis
	// failure aborts startup only after the state was opened, so that a new state is left on disk (fact 56).
	failure error

	base       *node
	newLogAt   uint32 // first block of the log to create; 0 if a non-empty log exists
	reversible []*Block
	head       Hash
	headNum    uint32
}

// planStart returns an error if startup must fail before the state is touched.
func planStart(in inventory) (startPlan, error) {
	if err := in.conflict(); err != nil {
		return startPlan{}, err
	}
	g, err := parseGenesis(in.chainGenesis())
	if err != nil {
		return startPlan{}, err
	}
	p := startPlan{source: in.source(), genesis: g}
	switch p.source {
	case fromLastStop:
		p.failure = in.resumeError()
		if p.failure == nil {
			p.continueFrom(in.stoppedAt(), in.forks, in.log)
		}
	case fromSnapshot:
		p.beginAt(in.snapshot.Head.node(), in.log)
		if in.log.empty() {
			p.newLogAt = p.base.num + 1
			if in.forkFile && !in.leap {
				p.failure = errForksWithoutLog
			}
		}
	case fromGenesis:
		b := g.block()
		binary.BigEndian.PutUint32(b.Previous[:], in.firstBlock-1)
		p.beginAt(&node{block: b, id: b.ID(), num: in.firstBlock, lib: in.firstBlock}, in.log)
		if in.stateMiB < 2 {
			p.failure = errStateTooSmall
		} else if in.leap && in.log == nil && in.forks != nil {
			p.failure = errForksWithoutLog
		}
	}
	return p, nil
}

// beginAt plans a new state that starts at base.
func (p *startPlan) beginAt(base *node, log *logExtent) {
	p.base = base
	p.head = base.id
	p.headNum = base.num
	if log == nil {
		p.newLogAt = base.num
	}
}

func (p *startPlan) continueFrom(head *savedHead, forks *savedForks, log *logExtent) {
	p.base = forks.Root.node()
	p.reversible = forks.Blocks
	p.head = head.Head
	p.headNum = head.Num
	irreversible := p.base.num
	if log.empty() {
		p.newLogAt = irreversible + 1
	} else if head.Num < min(irreversible, log.last) { // state/ is older than blocks/
		p.base = head.Node.node()
	}
}

// source chooses where the state comes from (N1).
func (in inventory) source() stateSource {
	switch {
	case in.snapshot != nil:
		return fromSnapshot
	case in.state != nil:
		return fromLastStop
	}
	return fromGenesis
}

// chainGenesis returns the genesis from the input with the highest precedence (N2).
func (in inventory) chainGenesis() json.RawMessage {
	switch {
	case in.snapshot != nil:
		return in.snapshot.Genesis
	case in.log != nil:
		return in.log.genesis
	case in.state != nil && in.state.Genesis != nil:
		return in.state.Genesis
	case in.genesis != nil:
		return in.genesis
	}
	return json.RawMessage(defaultGenesis)
}

func (in inventory) twoStates() bool { return in.snapshot != nil && in.state != nil }

// conflict finds inputs that cannot be used together (N4).
func (in inventory) conflict() error {
	switch {
	case in.twoStates():
		return errTwoStates
	case in.leap && in.snapshot != nil && !in.snapshot.Leap:
		return errNewerSnapshot
	case in.leap && in.forkFile && (in.forks == nil || in.forks.Head == nil):
		return errForeignForks
	}
	log := in.log
	if log == nil {
		return nil
	}
	switch {
	case !bytes.Equal(log.genesis, in.chainGenesis()):
		return errOtherChain
	case in.genesis != nil && !bytes.Equal(in.genesis, in.chainGenesis()):
		return errOtherGenesis
	case in.source() == fromGenesis && log.first > 1:
		return errPartialLog
	case in.source() == fromSnapshot && !log.empty():
		if num := in.snapshot.Head.Block.Num(); !log.has(num) && log.first != num+1 {
			return log.missingBlockError(num)
		}
	}
	return nil
}

// stoppedAt returns the head at the last clean shutdown. Leap stores it with the reversible blocks.
func (in inventory) stoppedAt() *savedHead {
	switch {
	case !in.leap:
		return in.head
	case in.forks != nil:
		return in.forks.Head
	}
	return nil
}

// resumeError returns why the node cannot resume from its last shutdown (N5).
func (in inventory) resumeError() error {
	switch head := in.stoppedAt(); {
	case head == nil && !in.leap:
		return errNoHead
	case head == nil || in.forks == nil:
		return errNoForks
	case head.Head != in.state.Head:
		return errMixedStops
	case !in.log.empty() && in.log.last > head.Num && head.Node.Lib < head.Num && !in.keepsUndo:
		return errStateBehindLog
	}
	if num := in.forks.Root.Block.Num(); !in.log.empty() && !in.log.has(num) {
		return in.log.missingBlockError(num)
	}
	return nil
}

// The manager recognizes the cause of an exit by these nodeos messages (exitMarks in package node).
const (
	markTwoStates       = "Snapshot can only be used to initialize an empty database"
	markNoSnapshot      = "Cannot load snapshot"
	markOtherGenesis    = "Genesis state, provided via command line arguments, does not match"
	markNoGenesis       = "Specified genesis file"
	markPartialLog      = "without a full block log"
	markNoHead          = "No existing chain_head.dat file"
	markReplay          = "Replay required."
	markUndoStack       = "cannot set revision while there is an existing undo stack"
	markForks           = "fork_database_exception"
	markForksVersion    = "version of fork database file"
	markSnapshotVersion = "Unsupported version of chain snapshot"
	markStopBlock       = "not greater than chain head"
	markBlockLog        = "block_log_exception"
	markUnlinkable      = "unlinkable_block_exception"
	markHistory         = "state_history_write_exception"
)

// ownSite is the source location for the stand-in's own messages.
var ownSite = site{"simnodeos", 1, "load"}

var (
	errTwoStates       = refuseStart(markTwoStates)
	errOtherGenesis    = refuseStart(markOtherGenesis + " the block log's")
	errOtherChain      = refuseStart("the snapshot and the block log are of different chains")
	errPartialLog      = refuseStart("no state can be built " + markPartialLog)
	errNoHead          = errors.New("chain_head.dat is missing or unreadable: " + markNoHead)
	errNoForks         = errors.New("fork_db.dat is missing or unreadable. " + markReplay) //nolint:staticcheck // nodeos' words
	errMixedStops      = errors.New("the files are from different stops")
	errStateBehindLog  = errors.New(markUndoStack)
	errNewerSnapshot   = refuseStart(markSnapshotVersion)
	errForeignForks    = newError(3020000, markForks, "cannot start", "unknown "+markForksVersion, "", ownSite)
	errForksWithoutLog = newError(3020000, markForks, "cannot start", "fork_db.dat needs a block log", "", ownSite)
	errStateTooSmall   = &chainError{exit: 1, what: "the state is too small"}
)

func refuseStart(why string) error { return configError(why, "", ownSite) }

func (l *logExtent) missingBlockError(num uint32) error {
	why := fmt.Sprintf("block %d is outside the block log, which has %d to %d", num, l.first, l.last)
	return newError(3190000, markBlockLog, "cannot start", why, "", ownSite)
}
