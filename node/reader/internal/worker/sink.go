package worker

import (
	"errors"

	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/block"
)

// sink passes blocks to the archive, and shuts the process down if the archive must be reopened. The manager then
// starts a new process, which resumes at the last checkpoint.
type sink struct {
	archive *archive.Archive
	stop    func()
}

func (s sink) Append(b *block.Block) error { return s.check(s.archive.Append(b)) }

func (s sink) Sync() error { return s.check(s.archive.Sync()) }

func (s sink) check(err error) error {
	if errors.Is(err, archive.ErrReopen) {
		s.stop()
	}
	return err
}
