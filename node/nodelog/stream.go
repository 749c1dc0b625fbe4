package nodelog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"
	"unsafe"

	"roundtable/internal/redact"
)

// stream consumes the lines of one of nodeos' outputs, in order.
type stream struct {
	pipeline *Pipeline
	name     string

	mu           sync.Mutex
	times        timeParser
	message      message
	producer     string    // producer of the last block
	at           time.Time // when the last lines were read
	parsed       Line      // the current line
	counts       tally
	scratch      []byte                     // reused by consume
	eventStrings strings.Builder            // storage for the strings in events
	levels       [len(logLevels)]levelState // which levels the manager's log has enabled
}

// tally counts the lines of one read, so that the shared counters are updated only once.
type tally struct {
	lines                      [len(logLevels)]uint64
	unknown, truncated, events uint64
}

// levelState caches whether the manager's log has a level enabled.
type levelState uint8

const (
	levelUnknown levelState = iota
	levelOn
	levelOff
)

// stream returns the named stream, creating it if necessary.
func (p *Pipeline) stream(name string) *stream {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.streams[name]
	if s == nil {
		s = &stream{pipeline: p, name: name}
		p.streams[name] = s
	}
	return s
}

// Read consumes lines from r in the caller's goroutine. Memory use does not depend on line length. It returns nil at
// EOF, or if r is closed during the read.
func (p *Pipeline) Read(name string, r io.Reader) error {
	s := p.stream(name)
	buffer := make([]byte, readBufferSize)
	kept := 0     // bytes of an unfinished line, at the beginning of buffer
	skip := false // discarding the rest of an overlong line
	for {
		n, err := r.Read(buffer[kept:])
		text := buffer[:kept+n]
		if skip {
			end := bytes.IndexByte(text, '\n')
			skip = end < 0
			text = text[end+1:]
			if skip {
				text = nil
			}
		}
		lines := bytes.LastIndexByte(text, '\n') + 1
		if tooLong := len(text)-lines > maxLineSize; tooLong || err != nil {
			lines = len(text)
			skip = tooLong
		}
		s.consume(text[:lines])
		kept = copy(buffer, text[lines:])
		switch {
		case err == nil:
		case errors.Is(err, io.EOF), isClosed(err):
			return nil
		default:
			return err
		}
	}
}

// Line consumes one line, with or without its newline, and does not retain b. Only OnEvent can block it.
func (p *Pipeline) Line(name string, b []byte) {
	s := p.stream(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begin()
	s.end(s.line(unsafeString(b[:min(len(b), maxLineSize+1)]), true), 1)
}

// unsafeString returns b as a string without copying, since most lines are only inspected. It is valid until the next
// read. The methods copyString, log and keep copy any text that must live longer.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// consume processes complete lines.
func (s *stream) consume(b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begin()
	if len(b) == 0 {
		return
	}
	text := strings.TrimSuffix(unsafeString(b), "\n")
	suspect := redact.MayHoldKey(text)
	// scratch holds the text once masking or truncation changes it
	scratch := s.scratch[:0]
	differs := false
	lines := 0
	for from := 0; from <= len(text); lines++ {
		end := strings.IndexByte(text[from:], '\n')
		if end < 0 {
			end = len(text) - from
		}
		line := text[from : from+end]
		kept := s.line(line, suspect)
		if !differs && (len(kept) != len(line) || (suspect && kept != line)) {
			scratch = append(scratch, text[:from]...)
			differs = true
		}
		if differs {
			scratch = append(append(scratch, kept...), '\n')
		}
		from += end + 1
	}
	if differs {
		text = unsafeString(scratch[:len(scratch)-1])
		s.scratch = scratch
	}
	s.end(text, lines)
}

func (s *stream) begin() {
	now := time.Now()
	s.pipeline.activity.Store(now.UnixNano())
	if now.Sub(s.at) > maxMessageGap {
		s.message = message{}
	}
	s.at = now
	s.levels = [len(logLevels)]levelState{}
}

func (s *stream) end(text string, lines int) {
	p := s.pipeline
	c := &s.counts
	for i, n := range c.lines {
		if n > 0 {
			p.lines[i].Add(n)
		}
	}
	p.unknown.Add(c.unknown)
	p.truncated.Add(c.truncated)
	p.events.Add(c.events)
	*c = tally{}
	p.keep(text, lines)
}

// line consumes a line and returns the part to keep. Text from Pipeline.Line may contain newlines. suspect means that
// text may contain secrets.
func (s *stream) line(text string, suspect bool) (kept string) {
	for len(text) > 0 && (text[len(text)-1] == '\n' || text[len(text)-1] == '\r') {
		text = text[:len(text)-1]
	}
	if len(text) > maxLineSize {
		s.counts.truncated++
		text = text[:maxLineSize]
	}
	if suspect {
		text = Mask(text)
	}
	parsed := s.times.parseLine(text, &s.parsed)
	if parsed {
		s.counts.lines[levelIndex(s.parsed.Level)]++
	} else {
		s.counts.lines[len(logLevels)-1]++
	}
	s.emitEvent(parsed, text)
	s.log(parsed, text)
	return text[:min(len(text), maxRecentLineSize)]
}

// copyString copies an event's text into a shared chunk to save allocations.
func (s *stream) copyString(text string) string {
	if s.eventStrings.Cap()-s.eventStrings.Len() < len(text) {
		s.eventStrings = strings.Builder{}
		s.eventStrings.Grow(max(len(text), eventChunkSize))
	}
	s.eventStrings.WriteString(text)
	all := s.eventStrings.String()
	return all[len(all)-len(text):]
}

// keepEvent copies an event's strings out of the read buffer.
func (s *stream) keepEvent(e *Event) {
	if s.pipeline.cfg.Brief && (e.Kind == EventProduced || e.Kind == EventReceived) {
		if e.Producer != s.producer {
			s.producer = strings.Clone(e.Producer)
		}
		e.Producer = s.producer
		e.Block.ID = s.copyString(e.Block.ID)
		e.Message = ""
		return
	}
	s.parsed.Message = s.copyString(s.parsed.Message)
	*e, _ = s.times.parseEvent(&s.parsed)
}

// emitEvent counts and passes on the line's event, if it has one.
func (s *stream) emitEvent(parsed bool, text string) {
	var e Event
	var ok bool
	if parsed {
		if e, ok = s.times.parseEvent(&s.parsed); ok && s.pipeline.cfg.OnEvent != nil {
			s.keepEvent(&e)
		}
	} else if text == "Database dirty flag set" {
		e = Event{Kind: EventDirty, Level: slog.LevelError, Message: strings.Clone(text)}
		ok = true
	}
	if !ok {
		return
	}
	s.counts.events++
	if e.Kind == EventHTTPUp {
		s.pipeline.httpUps.Add(1)
	}
	if s.pipeline.cfg.OnEvent != nil {
		e.Stream = s.name
		s.pipeline.cfg.OnEvent(e)
	}
}

// log queues a line for the manager's log if its message's level is enabled.
func (s *stream) log(parsed bool, text string) {
	more := !parsed && s.message.continuedBy(text)
	if !more {
		known := parsed
		if parsed {
			s.message = message{begun: true, level: levelOf(&s.parsed),
				allowsUnformatted: s.parsed.Level >= slog.LevelWarn}
		} else {
			s.message, known = unformattedMessage(text)
		}
		if !known {
			s.counts.unknown++
		}
		s.message.wanted = s.lookUpLevel(s.message.level)
	}
	m := &s.message
	if !m.wanted || text == "" {
		return
	}
	if !m.dropped {
		r := record{at: s.at, stream: s.name, text: strings.Clone(text), level: m.level, more: more}
		if parsed {
			s.times.parseLine(r.text, &r.line)
			r.text = r.line.Message
		}
		m.dropped = !s.pipeline.send(r)
	}
	if m.dropped {
		s.pipeline.dropped.Add(1)
	}
}

// lookUpLevel reports whether a level is enabled, and remembers the answer for the rest of this read.
func (s *stream) lookUpLevel(level slog.Level) (enabled bool) {
	w := &s.levels[levelIndex(level)]
	if *w == levelUnknown {
		*w = levelOff
		if s.pipeline.cfg.Log.Enabled(context.Background(), level) {
			*w = levelOn
		}
	}
	return *w == levelOn
}

// isClosed reports whether err means that a pipe was closed during the read.
func isClosed(err error) bool {
	return errors.Is(err, os.ErrClosed) || errors.Is(err, io.ErrClosedPipe)
}
