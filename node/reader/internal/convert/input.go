package convert

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"roundtable/internal/inflate"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/deepmind"
)

const (
	noDeepMindHint = "run nodeos with --deep-mind --api-accept-transactions=false --p2p-accept-transactions=false " +
		"and read its stdout. If it uses a logging.json, add the logger deep-mind with a dmlog appender"
	badLineHint = "the input must be nodeos' output from its start, with no line changed or left out. " +
		"If it already is, this version of nodeos may need a newer Roundtable"

	linePrefix = "DMLOG "
)

// item carries a block, or marks the end of the input if block is nil.
type item struct {
	block        *block.Block
	lines, bytes int64 // read so far
	warning      string
	err          error
}

// input decodes in a separate goroutine, because a read from a pipe cannot be interrupted.
type input struct {
	name    string
	items   chan item
	stopped chan struct{}
}

func startInput(r io.Reader, name string) *input {
	in := &input{name: name, items: make(chan item, readAhead), stopped: make(chan struct{})}
	go func() { in.send(in.decode(r)) }()
	return in
}

func (in *input) stop() { close(in.stopped) }

func (in *input) send(next item) bool {
	select {
	case in.items <- next:
		return true
	case <-in.stopped:
		return false
	}
}

// decode sends the blocks and returns the last item.
func (in *input) decode(r io.Reader) item {
	unpacked, err := inflate.Open(r, inflate.Memory)
	if err != nil {
		return item{err: fmt.Errorf("cannot read %s: %w", in.name, err)}
	}
	defer unpacked.Close()
	lines := deepmind.NewScanner(unpacked)
	decoder := deepmind.NewDecoder()
	found := false
	var torn tornLine
	for {
		line, err := lines.Next()
		next := item{lines: lines.Line(), bytes: lines.Offset()}
		if errors.Is(err, io.EOF) {
			return in.end(decoder, lines.Rest(), found, next)
		}
		if err != nil {
			hint := "check that the input is complete and undamaged"
			if errors.Is(err, deepmind.ErrNoMemory) {
				hint += ". If it is intact, give this command more memory"
			}
			next.err = errorf(hint, "cannot read line %d of %s: %w", next.lines+1, in.name, err)
			return next
		}
		found = found || isDeepMind(line)
		if next.block, err = decoder.Decode(torn.strip(line, next.lines)); err != nil {
			next.err = errorf(badLineHint, "%s, line %d: %w", in.name, next.lines, err)
			return next
		}
		if next.block == nil {
			continue
		}
		if torn.number != 0 {
			if !torn.restarted {
				next.block, next.err = nil, errorf(badLineHint, "%s, line %d: two lines are joined", in.name, torn.number)
				return next
			}
			next.warning = fmt.Sprintf("%s, line %d: nodeos was killed in the middle of this line and restarted",
				in.name, torn.number)
			torn = tornLine{}
		}
		if !in.send(next) {
			return item{}
		}
	}
}

// tornLine is the incomplete last line of a killed nodeos, joined to the next process's first line.
type tornLine struct {
	number    int64 // line number; 0 if none since the last block
	restarted bool  // a version line followed; otherwise the input is damaged
}

// strip removes a torn line from the start of line. No deep-mind field can contain linePrefix.
func (t *tornLine) strip(line []byte, number int64) []byte {
	if isDeepMind(line) {
		if bytes.Contains(line[1:], []byte(linePrefix)) { // much faster than LastIndex on a long line
			line = line[bytes.LastIndex(line, []byte(linePrefix)):]
			*t = tornLine{number: number}
		}
	}
	t.restarted = t.restarted || bytes.HasPrefix(line, []byte(linePrefix+"DEEP_MIND_VERSION "))
	return line
}

// end returns the last item. rest is what follows the last newline.
func (in *input) end(decoder *deepmind.Decoder, rest []byte, found bool, last item) item {
	number, open := decoder.Open()
	if open && bytes.HasPrefix(rest, []byte("DMLOG ACCEPTED_BLOCK")) { // perhaps only the newline is missing
		if b, err := decoder.Decode(rest); err == nil && b != nil {
			last.lines++
			last.bytes += int64(len(rest))
			in.send(item{block: b, lines: last.lines, bytes: last.bytes})
			return last
		}
	}
	switch {
	case last.lines == 0 && bytes.Contains(rest, []byte("\r"+linePrefix)):
		last.err = errorf(`convert them with: tr '\r' '\n'`, "the lines of %s end with CR instead of LF", in.name)
	case !found && !isDeepMind(rest):
		last.err = errorf(noDeepMindHint, "%s has no deep-mind line: none begins with DMLOG", in.name)
	case open:
		last.warning = fmt.Sprintf("%s ends inside block %d, which is left out", in.name, number)
	case isDeepMind(rest):
		last.warning = fmt.Sprintf("%s ends inside line %d, which is left out", in.name, last.lines+1)
	}
	return last
}

func isDeepMind(line []byte) bool { return bytes.HasPrefix(line, []byte(linePrefix)) }
