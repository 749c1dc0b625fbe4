// Package support keeps a member's recent log and serves it, along with the other files for a bug report, with secrets
// redacted.
//
// Logging only appends to a bounded buffer. Readers, including the one that saves the log to disk, fetch pages from it
// and keep their own position, so a slow reader loses lines but never delays the manager or nodeos.
//
// Configurations are filtered through allow-lists. What hooks print is kept in a field of its own, which a bug report
// leaves out. In all text, private keys and the exact values of the member's secrets (secrets.go) are masked. Start
// with log.go.
package support

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/internal/logkey"
	"roundtable/internal/private"
)

// Sizes in bytes.
const (
	maxClassBytes = 1 << 20  // per class of lines
	maxTextBytes  = 24 << 10 // for a message, and separately for its fields
	maxPageBytes  = 64 << 10 // leaves room for one more line and JSON escapes in a response between members
	lineOverhead  = 128
)

// lineClass is a class of lines with its own quota, so that a flood from nodeos does not displace the manager's lines,
// and nodeos' per-block lines do not displace its rare ones.
type lineClass struct {
	source      string
	aboutBlocks bool
}

func classOf(l wire.LogLine) lineClass { return lineClass{l.Source, IsBlockLine(l)} }

// Log is a member's recent log. It is safe for concurrent use.
type Log struct {
	settings func() *config.Config

	mu      sync.Mutex
	lines   []wire.LogLine // sorted by ID, not yet redacted
	size    map[lineClass]int
	lost    map[lineClass]int64 // ID of the newest discarded line
	rotated int64               // ID of the oldest saved line, if a rotation may have deleted older ones
	newest  int64
	changed chan struct{} // closed when the next line arrives; nil if nobody is waiting
}

// NewLog returns an empty log. settings returns the current configuration and must not block.
func NewLog(settings func() *config.Config) *Log {
	return &Log{settings: settings, size: map[lineClass]int{}, lost: map[lineClass]int64{}}
}

func sizeOf(l wire.LogLine) int { return len(l.Message) + len(l.Fields) + len(l.Output) + lineOverhead }

// add appends a line, raising its ID if necessary to keep IDs increasing.
func (l *Log) add(line wire.LogLine) {
	l.mu.Lock()
	defer l.mu.Unlock()
	line.ID = max(line.ID, l.newest+1)
	l.lines = append(l.lines, line)
	l.newest = line.ID
	s := classOf(line)
	l.size[s] += sizeOf(line)
	if l.size[s] > maxClassBytes {
		l.lines = slices.DeleteFunc(l.lines, func(old wire.LogLine) bool { // drop an eighth, so trimming is rare
			if l.size[s] <= maxClassBytes*7/8 || classOf(old) != s {
				return false
			}
			l.size[s] -= sizeOf(old)
			l.lost[s] = old.ID
			return true
		})
	}
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// Query selects lines. The zero value selects all.
type Query struct {
	After  int64
	Last   int
	Since  time.Time
	Level  string
	Source string
}

var levels = []string{"debug", "info", "warn", "error"}

// Page returns the first lines that match, redacted.
func (l *Log) Page(q Query) wire.LogPage {
	page := l.rawPage(q)
	l.redactLines(page.Lines)
	return page
}

func (l *Log) redactLines(lines []wire.LogLine) {
	for i := range lines {
		line := &lines[i]
		line.Message = l.redact(line.Message)
		line.Fields = l.redact(line.Fields)
		line.Output = l.redact(line.Output)
	}
}

func (l *Log) rawPage(q Query) wire.LogPage {
	since := wire.FormatTime(q.Since)
	wanted := levels[max(slices.Index(levels, q.Level), 0):]
	fromSource := func(source string) bool { return q.Source == "" || q.Source == source }
	matches := func(line wire.LogLine) bool {
		return fromSource(line.Source) && line.At >= since && slices.Contains(wanted, line.Level)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	page := wire.LogPage{Lines: []wire.LogLine{}, Next: l.newest, Newest: l.newest}
	start, _ := slices.BinarySearchFunc(l.lines, q.After+1, func(line wire.LogLine, id int64) int {
		return cmp.Compare(line.ID, id)
	})
	for i, left := len(l.lines)-1, q.Last; left > 0 && i >= start; i-- {
		if matches(l.lines[i]) {
			left--
			if left == 0 {
				start = i
			}
		}
	}
	if q.After == 0 {
		page.Omitted.Before = l.completeSince(q)
		for _, line := range l.lines[:start] {
			if matches(line) {
				page.Omitted.More++
			}
		}
	}
	size := 0
	for _, line := range l.lines[start:] {
		if !matches(line) {
			continue
		}
		page.Lines = append(page.Lines, line)
		size += sizeOf(line)
		if size >= maxPageBytes {
			page.Next = line.ID
			break
		}
	}
	for s, id := range l.lost {
		// Block lines are discarded all the time, so their gap is reported only on the page where they resume.
		reportable := !s.aboutBlocks || (id <= page.Next && slices.Contains(wanted, "info"))
		unread := q.After > 0 && id > q.After
		if fromSource(s.source) && unread && reportable {
			page.Gap = true
		}
	}
	return page
}

// completeSince returns the time before which lines that a query asks for have been discarded, or "". Block lines are
// discarded all the time, so they count only if the query is for nodeos' lines. The caller holds mu.
func (l *Log) completeSince(q Query) string {
	id := l.rotated
	for class, lost := range l.lost {
		if class.source == q.Source || (q.Source == "" && !class.aboutBlocks) {
			id = max(id, lost)
		}
	}
	at := time.UnixMicro(id)
	if id == 0 || at.Before(q.Since) {
		return ""
	}
	return wire.FormatTime(at)
}

// await blocks until there is a line after the given ID, or ctx is done.
func (l *Log) await(ctx context.Context, after int64) {
	l.mu.Lock()
	if l.newest > after {
		l.mu.Unlock()
		return
	}
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	changed := l.changed
	l.mu.Unlock()
	select {
	case <-changed:
	case <-ctx.Done():
	}
}

// Handler returns a handler that stores each record that next accepts, and then forwards it. A record with a
// private.Output is not forwarded, because a journal has other readers, and is often shipped elsewhere.
func (l *Log) Handler(next slog.Handler) slog.Handler {
	buffer := &fieldBuffer{}
	fieldsOnly := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && (a.Key == slog.LevelKey || a.Key == slog.MessageKey) {
			return slog.Attr{}
		}
		return a
	}
	fields := slog.NewTextHandler(buffer, &slog.HandlerOptions{ReplaceAttr: fieldsOnly})
	return recorder{Handler: next, log: l, source: wire.SourceManager, fields: fields, buffer: buffer}
}

type fieldBuffer struct {
	sync.Mutex
	bytes.Buffer
}

type recorder struct {
	slog.Handler
	log    *Log
	source string
	fields slog.Handler // writes to buffer
	buffer *fieldBuffer
}

func (h recorder) Handle(ctx context.Context, r slog.Record) error {
	untimed, output := splitOutput(r)
	h.buffer.Lock()
	h.buffer.Reset()
	_ = h.fields.Handle(ctx, untimed) // writing to a buffer cannot fail
	fields := strings.TrimSpace(h.buffer.String())
	h.buffer.Unlock()
	level := levels[min(max(int(r.Level-slog.LevelDebug)/4, 0), len(levels)-1)]
	h.log.add(wire.LogLine{
		ID: r.Time.UnixMicro(), At: wire.FormatTime(r.Time), Level: level, Source: h.source,
		Message: shorten(r.Message), Fields: shorten(fields), Output: shorten(output.Reveal()),
	})
	if !output.IsEmpty() {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// splitOutput returns a record's other attributes, in a record without a time, and its private output.
func splitOutput(r slog.Record) (rest slog.Record, output private.Output) {
	rest.Level = r.Level
	r.Attrs(func(a slog.Attr) bool {
		if a.Value.Kind() == slog.KindLogValuer {
			if found, ok := a.Value.LogValuer().(private.Output); ok {
				output = found
				return true
			}
		}
		rest.AddAttrs(a)
		return true
	})
	return rest, output
}

func (h recorder) WithAttrs(attrs []slog.Attr) slog.Handler {
	if slices.ContainsFunc(attrs, slog.String(logkey.Part, wire.SourceNodeos).Equal) {
		h.source = wire.SourceNodeos
	}
	h.Handler, h.fields = h.Handler.WithAttrs(attrs), h.fields.WithAttrs(attrs)
	return h
}

func (h recorder) WithGroup(name string) slog.Handler {
	h.Handler, h.fields = h.Handler.WithGroup(name), h.fields.WithGroup(name)
	return h
}

// shorten truncates a long string at a word boundary, because half a secret would not be recognized.
func shorten(text string) string {
	if len(text) <= maxTextBytes {
		return text
	}
	return text[:strings.LastIndexAny(text[:maxTextBytes], " \n")+1] + "[cut]"
}
