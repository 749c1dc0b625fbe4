package follow

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/deepmind"
)

// session is one attempt to read, from the checkpoint until a failure or shutdown.
type session struct {
	*Follower
	changes *watcher

	at       position
	decoder  *deepmind.Decoder // nil until a piece (log file) begins with nodeos' startup lines
	abis     *abiFile
	torn     bool     // the previous piece ended mid-line, so nodeos must have restarted
	midBlock bool     // the last line did not complete a block, so the decoder cannot be saved
	pastStop bool     // the last block was after Config.Stop
	saved    position // position of the checkpoint
	unsaved  int64    // bytes read since the checkpoint
	idleAt   position
	idleFrom time.Time
}

// run returns nil when ctx ends.
func (s *session) run(ctx context.Context) (err error) {
	s.abis = newABIFile(s.cfg.Folder)
	if s.at, s.decoder, err = s.cfg.Folder.load(s.abis); err != nil {
		return err
	}
	s.saved = s.at
	for err == nil {
		if err = s.findPiece(ctx); err == nil {
			err = s.readPiece(ctx)
		}
	}
	if errors.Is(err, ctx.Err()) {
		if !s.pastStop {
			if err = s.checkpoint(); err != nil {
				return err
			}
		}
		return s.cfg.Sink.Sync() // needed for any blocks after the last checkpoint
	}
	// Sync the blocks read before the failure, because the operator may delete their input.
	return errors.Join(err, s.cfg.Sink.Sync())
}

// findPiece moves to the next piece that can be decoded, and waits if there is none.
func (s *session) findPiece(ctx context.Context) error {
	for {
		number, complete, err := s.cfg.Folder.locate(s.at.Piece)
		switch {
		case err != nil:
			return err
		case s.decoder != nil && number != s.at.Piece:
			err = s.skipPiece("it is missing")
		case s.decoder != nil && !s.torn:
			return nil
		case number == 0:
			s.needsRestart.Store(s.at.Piece > 0)
			err = s.idle(ctx)
		default:
			s.at = position{Piece: number}
			err = s.examinePiece(ctx, complete)
		}
		if err != nil {
			return err
		}
	}
}

// examinePiece accepts the piece if it begins with nodeos' startup lines, and skips it if it does not.
func (s *session) examinePiece(ctx context.Context, complete bool) error {
	s.needsRestart.Store(false)
	pieceStart, err := s.cfg.Folder.pieceStart(s.at.Piece)
	switch {
	case err != nil:
		return err
	case pieceStart == withStartupLines:
		s.torn = false
		if s.decoder == nil {
			s.decoder = deepmind.NewDecoder()
			s.midBlock = true
		}
	case pieceStart == withoutStartupLines:
		return s.skipPiece("lines before it are lost, and it does not begin with nodeos' startup lines")
	case complete: // nodeos wrote no block to it
		s.at.Piece++
	default:
		return s.idle(ctx)
	}
	return nil
}

// skipPiece skips the rest of the piece. Later lines are useless too, because the lost ones may have changed an ABI.
func (s *session) skipPiece(reason string) error {
	s.cfg.Log.Warn("skipping deep-mind output until nodeos starts again",
		"file", s.cfg.Folder.piece(s.at.Piece), "line", s.at.Line+1, logkey.Reason, reason)
	s.at = position{Piece: s.at.Piece + 1}
	s.decoder = nil
	s.torn = false
	s.midBlock = false
	return s.checkpoint()
}

// readPiece reads to the end of the piece. The end is known only once nodeos has written to a later piece.
func (s *session) readPiece(ctx context.Context) error {
	piece, err := s.cfg.Folder.open(s.at)
	if errors.Is(err, errShort) {
		return s.skipPiece("it is shorter than at the last checkpoint, which can happen after a power loss")
	}
	if err != nil {
		return err
	}
	defer piece.file.Close()
	start := s.at
	lines := deepmind.NewScanner(piece)
	for complete := false; ; {
		line, err := lines.Next()
		switch {
		case err == nil:
			err = s.decode(ctx, line, position{start.Piece, start.Offset + lines.Offset(), start.Line + lines.Line()})
		case piece.err != nil:
			err = piece.err
		case !errors.Is(err, io.EOF):
			err = badLine(piece.file.Name(), s.at, err)
		case piece.foundZero:
			return s.skipPiece("it contains zeros, which can happen after a power loss")
		case complete:
			s.at, s.torn = position{Piece: s.at.Piece + 1}, len(lines.Rest()) > 0
			s.midBlock = s.midBlock || s.torn
			return nil
		default: // once the piece is complete, read again to catch its last lines
			if _, complete, err = s.cfg.Folder.locate(s.at.Piece); err == nil && !complete {
				err = s.idle(ctx)
			}
		}
		if err != nil {
			return err
		}
	}
}

// decode handles the line between s.at and end.
func (s *session) decode(ctx context.Context, line []byte, end position) error {
	b, err := s.decoder.Decode(line)
	if err != nil {
		return badLine(s.cfg.Folder.piece(s.at.Piece), s.at, err)
	}
	if b != nil {
		if err := s.cfg.Sink.Append(b); err != nil {
			return rejectedBlock(s.cfg.Folder.piece(s.at.Piece), s.at, b.Number(), err)
		}
	}
	size := end.Offset - s.at.Offset
	s.lines.Add(1)
	s.bytes.Add(uint64(size))
	s.at = end
	s.unsaved += size
	s.midBlock = b == nil
	if b == nil {
		return s.freeEarlierStarts(line)
	}
	s.blocks.Add(1)
	s.reached.Store(new(end))
	s.pastStop = s.cfg.Stop != 0 && b.Number() > s.cfg.Stop
	if failure := s.failure.Load(); failure != nil && end.after(failure.At) {
		err = s.confirmRecovery()
	} else if s.unsaved >= s.cfg.CheckpointBytes || b.Number() == s.cfg.Stop {
		err = s.checkpoint()
	}
	if err != nil {
		return err
	}
	return ctx.Err() // stop only between blocks, where a checkpoint is possible
}

// freeEarlierStarts makes a checkpoint at the end of an ABI dump if enough input precedes its piece. Otherwise a nodeos
// that keeps crashing before its first block would fill the disk with dumps.
func (s *session) freeEarlierStarts(line []byte) error {
	earlier := s.unsaved - s.at.Offset
	if earlier < s.cfg.CheckpointBytes || !bytes.HasPrefix(line, []byte("DMLOG ABIDUMP END")) {
		return nil
	}
	s.midBlock = false
	return s.checkpoint()
}

// idle waits for more input once all of it has been read.
func (s *session) idle(ctx context.Context) (err error) {
	if s.idleAt != s.at || s.idleFrom.IsZero() {
		s.idleAt = s.at
		s.idleFrom = time.Now()
		s.reached.Store(new(s.at))
	}
	if s.failure.Load() != nil {
		err = s.confirmRecovery()
	} else if time.Since(s.idleFrom) >= idleCheckpointDelay && !s.pastStop {
		err = s.checkpoint()
	}
	if err != nil {
		return err
	}
	return s.changes.wait(ctx)
}

// confirmRecovery clears the failure, unless writing to the disk still fails.
func (s *session) confirmRecovery() error {
	write := s.checkpoint
	if s.pastStop {
		write = s.cfg.Sink.Sync // a checkpoint would give up the lines after the stop block
	}
	if err := write(); err != nil {
		return err
	}
	s.clearFailure()
	return nil
}

// checkpoint makes the blocks and the position durable, and only then deletes the processed input. Inside a block it
// does nothing.
func (s *session) checkpoint() error {
	if s.midBlock || s.at == s.saved {
		return nil
	}
	if err := s.cfg.Sink.Sync(); err != nil {
		return err
	}
	if err := s.cfg.Folder.save(s.at, s.decoder, s.abis); err != nil {
		return err
	}
	s.saved = s.at
	s.unsaved = 0
	err := s.cfg.Folder.deleteBefore(s.at.Piece)
	// During a replay, nodeos does not reopen its log on SIGHUP, so one piece can grow without limit.
	if s.at.Offset >= s.cfg.CheckpointBytes {
		err = errors.Join(err, s.cfg.Folder.punchHole(s.at))
	}
	if err != nil {
		s.cfg.Log.Warn("cannot free the space used by processed deep-mind output", logkey.Err, err)
	}
	return nil
}
