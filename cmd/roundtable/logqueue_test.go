package main

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
)

func TestAnUnreadLogBlocksNothingAndCountsItsLosses(t *testing.T) {
	const written = 3 * maxQueuedLogLines
	r, w := io.Pipe()
	q := newLogQueue()
	defer close(q.lines)
	log := slog.New(slog.NewTextHandler(q, nil))
	go q.copyTo(w, log)
	for range written {
		log.Info("hello")
	}
	q.flush()
	lines, read := bufio.NewScanner(r), 0
	for lines.Scan() && strings.Contains(lines.Text(), "hello") {
		read++
	}
	if read < maxQueuedLogLines || !strings.HasSuffix(lines.Text(), fmt.Sprint("lines=", written-read)) {
		t.Errorf("%d of %d lines, and then: %s", read, written, lines.Text())
	}
}

func TestLossesAreReportedWhenAFlushIsLastInTheQueue(t *testing.T) {
	var out strings.Builder
	q := newLogQueue()
	q.dropped.Store(7)
	q.lines <- queuedLine{flushed: make(chan struct{})}
	close(q.lines)
	q.copyTo(io.Discard, slog.New(slog.NewTextHandler(&out, nil)))
	if !strings.Contains(out.String(), "lines=7") {
		t.Errorf("got the log %q, want a report of 7 lost lines", &out)
	}
}
