package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"roundtable/api/wire"
	"roundtable/backup/store"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/firehose"
	"roundtable/node/reader/storemark"
)

// report writes the status periodically, on every state change, and one last time when ctx ends.
func (c *child) report(ctx context.Context, stdout io.Writer) {
	out := json.NewEncoder(stdout)
	for {
		last := ctx.Err() != nil
		own, changed := c.ownStatus.Watch()
		// A failed write means that the manager is gone, so stdin will close too.
		if out.Encode(c.status(own)) != nil || last {
			return
		}
		select {
		case <-changed:
		case <-time.After(reportInterval):
		case <-ctx.Done():
		}
	}
}

// status adds the components' status to the child's own.
func (c *child) status(s wire.Reader) wire.Reader {
	job := c.job.Load()
	s.Store = store.Mask(job.Store)
	s.StartBlock = job.StartBlock
	s.StopBlock = job.StopBlock
	s.TLS = job.TLS
	if !c.opened.Load() {
		return s
	}
	c.addArchive(&s)

	reading := c.follower.Status()
	s.BacklogBytes = reading.Backlog
	s.Counters.Lines = reading.Lines
	s.Counters.Bytes = reading.Bytes
	s.Counters.Blocks = reading.Blocks
	if s.State == wire.ReaderRunning { // in later states the input no longer matters
		s.NeedsNodeRestart = reading.NeedsRestart
		if reading.Failure != nil {
			s.State = wire.ReaderFailed
			s.Error = reading.Failure.Text
			s.Hint = reading.Failure.Hint
		}
	}

	serving := c.server.Status()
	s.Streams, s.TokenIDs = serving.Streams, c.tokens.Recent(time.Now())
	if serving.Relayers > 0 && !job.OneBlocks {
		s.Advice = wire.AdviceOneBlocks
	}
	s.Counters.Streams = serving.Opened
	s.Counters.StreamsRefused = serving.Refused[firehose.ReasonStreams]
	s.Counters.SentBlocks = serving.Blocks
	s.Counters.SentBytes = serving.Bytes
	return s
}

func (c *child) addArchive(s *wire.Reader) {
	if span, _ := c.archive.Span(); span.Head.Number() != 0 {
		s.Head = span.Head.Number()
		s.HeadID = span.Head.ID.String()
		s.HeadTime = wire.FormatTime(span.Head.Time)
		s.First = span.First
		s.Final = span.Final.Number()
	}
	a := c.archive.Status()
	s.LastBundled = a.Bundled
	s.LastUploaded = a.Uploaded
	s.Conflicts = a.Conflicts
	s.ConflictCount = a.ConflictCount
	s.Counters.Uploads = a.Uploads
	s.Counters.UploadFailures = a.UploadFailures
	s.Spool = wire.ReaderSpool{Files: a.SpooledFiles, Bytes: a.SpooledBytes, AgeSeconds: a.Lag.Seconds()}
	if err := cmp.Or(a.DiskError, a.StoreError); err != nil {
		s.StoreError = hint.Format(err.Error(), store.Hint(err))
	}
	s.FirstConflict = a.FirstConflict
	if errors.Is(a.StoreError, archive.ErrOtherChain) && len(s.Conflicts) == 0 {
		s.Conflicts = []string{a.StoreError.Error()}
		s.ConflictCount = 1
		s.FirstConflict = storemark.Name
	}
	for _, r := range a.Unchecked {
		s.Unchecked = append(s.Unchecked, wire.BlockRange{From: r.First, To: r.Last})
	}
	for _, gap := range a.Gaps {
		s.Gaps = append(s.Gaps, wire.BlockRange{From: gap.First, To: gap.Last})
	}
	if len(a.Gaps) == 0 {
		s.FillError = ""
	}
}

// update changes the child's own part of the status, and reports whether an error field changed.
func (c *child) update(change func(*wire.Reader)) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.ownStatus.Load()
	after := before
	change(&after)
	changedError := after.Error != before.Error || after.ListenError != before.ListenError ||
		after.FillError != before.FillError
	if changedError || after.State != before.State || after.Listen != before.Listen {
		c.ownStatus.Store(after)
	}
	return changedError
}

func (c *child) setState(state string) {
	c.update(func(s *wire.Reader) {
		s.State = state
		s.Error = ""
		s.Hint = ""
	})
}

// fail records a failure. remedy is used unless the error has its own hint.
func (c *child) fail(err error, remedy string) {
	remedy = cmp.Or(store.Hint(err), remedy)
	if c.update(func(s *wire.Reader) {
		s.State = wire.ReaderFailed
		s.Error = err.Error()
		s.Hint = remedy
	}) {
		c.log.Error("the reader has failed", logkey.Err, err, "hint", remedy)
	}
}
