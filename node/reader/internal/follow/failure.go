package follow

import (
	"errors"
	"fmt"
	"os"

	"roundtable/internal/durable"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/deepmind"
)

const failureName = "failure.json"

// Failure describes why reading stopped. It is persisted, so that a restarted reader does not look healthy while
// working its way back to the same line.
type Failure struct {
	Text string   `json:"text"`
	Hint string   `json:"hint"`
	At   position `json:"at"` // the failure clears once reading passes this position

	// file must be removed or replaced before a retry can succeed. It is empty if the cause may be temporary.
	file string
}

// Error returns the failure's message.
func (f *Failure) Error() string { return f.Text }

const resumeHint = "Reading then resumes the next time nodeos starts, and the gap is filled from another reader or " +
	"by a replay"

const tooLargeHint = "to continue after this block, set reader.max_replay = 0, and move the file out of its folder. " +
	"Reading then resumes the next time nodeos starts, and the skipped blocks remain a gap"

// badLine returns the Failure for the line that starts at the given position.
func badLine(path string, at position, cause error) *Failure {
	failure := &Failure{
		Text: fmt.Sprintf("%s, line %d (at byte %d): %v", path, at.Line+1, at.Offset, cause),
		Hint: "if nodeos is newer than this release, upgrade Roundtable: no line is lost. If the file is damaged, " +
			"move it out of its folder. " + resumeHint,
		At: at, file: path,
	}
	if errors.Is(cause, block.ErrTooLarge) {
		failure.Hint = tooLargeHint
	}
	if errors.Is(cause, deepmind.ErrNoMemory) {
		failure.Hint = "give the reader more memory: it keeps the lines and tries again"
		failure.file = ""
	}
	return failure
}

func badCheckpoint(path string, cause error) *Failure {
	return &Failure{
		Text: fmt.Sprintf("cannot use %s: %v", path, cause),
		Hint: "if you downgraded, upgrade to the later release again. Otherwise delete the file. " + resumeHint,
		file: path,
	}
}

// rejectedBlock returns the Failure for a block that the sink rejected. at is the start of the block's last line.
func rejectedBlock(path string, at position, number uint32, cause error) *Failure {
	failure := &Failure{
		Text: fmt.Sprintf("%s, line %d: cannot store block %d: %v", path, at.Line+1, number, cause),
		Hint: "the reader keeps the lines and tries again. If the disk is full, free space. If the node is on the " +
			"wrong chain, restore it, and move this file and later ones out of their folder",
		At: at,
	}
	if errors.Is(cause, block.ErrTooLarge) {
		failure.Hint = tooLargeHint
		failure.file = path
	}
	return failure
}

func diskFailure(at position, cause error) *Failure {
	return &Failure{
		Text: cause.Error(),
		Hint: "check the disk's free space and the folder's permissions: the reader keeps the lines and tries again",
		At:   at,
	}
}

// loadFailure returns nil if the previous process did not fail.
func (f Folder) loadFailure() *Failure {
	failure, _, _ := durable.Load[*Failure](f.path(failureName))
	return failure
}

// saveFailure ignores errors, since the disk may be full. The next process then rediscovers the failure.
func (f Folder) saveFailure(failure *Failure) {
	if failure == nil {
		_ = os.Remove(f.path(failureName))
	} else {
		_ = durable.Save(f.path(failureName), failure)
	}
}
