package firehose

import (
	"context"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
)

func errorf(code connect.Code, format string, args ...any) error {
	return connect.NewError(code, fmt.Errorf(format, args...))
}

func errOtherChain(number uint32) error {
	return errorf(connect.CodeInvalidArgument, "the cursor is from another chain: its final block %d is not on "+
		"this chain; check the address, or omit the cursor and set start_block_num", number)
}

// errPending means that the client needs blocks below span.First, which may still arrive.
func errPending(span block.Span) error {
	if span.Searching {
		return errorf(connect.CodeUnavailable, "this reader does not yet know which blocks before %d are in its store: "+
			"retry later, or use another reader", span.First)
	}
	return errorf(connect.CodeUnavailable, "this reader has a gap from block %d to %d: start after it, "+
		"use another reader, or retry once the gap is filled", span.Earliest, span.First-1)
}

func errBeforeFirst(number uint32, span block.Span) error {
	if span.Pending(number) && number >= span.Earliest {
		return missingError{errPending(span)}
	}
	return errorf(connect.CodeOutOfRange, "the stream needs block %d, but this reader begins at %d: "+
		"resume on a reader with older blocks", number, span.First)
}

func errDrained(span block.Span) error {
	return errorf(connect.CodeUnavailable, "this reader is stopping, with head block %d and final block %d: "+
		"resume from your last cursor on another reader, or here later", span.Head.Number(), span.Final.Number())
}

func errStopping() error {
	return errorf(connect.CodeUnavailable, "this reader is stopping: use another reader, or retry later")
}

func errTransforms() error {
	return errorf(connect.CodeUnimplemented,
		"this reader does not support transforms: omit them and filter in the client")
}

// toClientError turns the result of a call into its gRPC status. A Source's error can name paths and buckets, so it
// goes only to the log.
func (s *Server) toClientError(ctx context.Context, err error) error {
	var coded *connect.Error
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &coded):
		return coded
	}
	s.readErrors.Do(func() { s.log.Warn("cannot read blocks for a client", logkey.Err, err) })
	return errorf(connect.CodeUnavailable,
		"this reader cannot read its blocks right now (see its log): retry, or use another reader")
}
