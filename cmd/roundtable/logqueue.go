package main

import (
	"bytes"
	"io"
	"log/slog"
	"sync/atomic"
	"time"
)

const (
	maxQueuedLogLines = 4096
	maxQueuedLogBytes = 4 << 20
	logFlushTimeout   = 500 * time.Millisecond
)

// logQueue writes lines in the background, so that a slow log reader cannot block this process. It drops lines when
// full, and reports the loss once the reader has caught up.
type logQueue struct {
	lines   chan queuedLine
	size    atomic.Int64 // total bytes queued
	dropped atomic.Int64
}

// queuedLine is a log line or a flush marker.
type queuedLine struct {
	text    []byte
	flushed chan struct{}
}

func newLogQueue() *logQueue { return &logQueue{lines: make(chan queuedLine, maxQueuedLogLines)} }

// Write queues a line. It never blocks or fails.
func (q *logQueue) Write(p []byte) (int, error) {
	if q.size.Add(int64(len(p))) <= maxQueuedLogBytes {
		select {
		case q.lines <- queuedLine{text: bytes.Clone(p)}:
			return len(p), nil
		default:
		}
	}
	q.size.Add(-int64(len(p)))
	q.dropped.Add(1)
	return len(p), nil
}

// copyTo writes the queued lines to w. It reports dropped lines to log, which itself writes to the queue.
func (q *logQueue) copyTo(w io.Writer, log *slog.Logger) {
	for line := range q.lines {
		var err error
		if line.flushed != nil {
			close(line.flushed)
		} else {
			_, err = w.Write(line.text)
			q.size.Add(-int64(len(line.text)))
		}
		if err != nil {
			q.dropped.Add(1)
		} else if len(q.lines) == 0 && q.dropped.Load() > 0 {
			log.Warn("log lines were dropped because the output was not read", "lines", q.dropped.Swap(0))
		}
	}
}

// flush waits up to logFlushTimeout for the queued lines to be written.
func (q *logQueue) flush() {
	marker := queuedLine{flushed: make(chan struct{})}
	timeout := time.After(logFlushTimeout)
	select {
	case q.lines <- marker:
	case <-timeout:
		return
	}
	select {
	case <-marker.flushed:
	case <-timeout:
	}
}
