package command

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/internal/pace"
	"roundtable/internal/private"
	"roundtable/internal/redact"
	"roundtable/jobs/runner"
)

const (
	maxLineBytes = 64 << 10 // bytes per line; the rest is dropped

	// After floodSize bytes, output is throttled to floodRate bytes per second, so that it cannot hog the manager's
	// CPU. A job with an output limit is not throttled.
	floodSize, floodRate = 16 << 20, 1 << 20
	// lineCost is how many bytes take as much CPU as the end of a line. The throttle adds them for each line.
	lineCost = 32
	// stepSize is how many bytes are processed before other work goes ahead.
	stepSize = 8 << 10
)

// outputQueue is shared by all commands, since they share the manager's processor.
var outputQueue pace.Queue

// output splits a command's output into lines, and passes them to the attempt's log.
type output struct {
	stdout, stderr lineWriter
	failed         chan struct{} // closed when err is set

	mu     sync.Mutex
	log    func(private.Output)
	limit  uint64 // 0 means no limit
	size   uint64
	cost   uint64          // size, and lineCost for each line
	lines  strings.Builder // complete, and not logged yet
	causes likelyCauses
	err    error // why the command must be stopped
}

func newOutput(log func(private.Output), limit uint64, stdout func(line []byte, truncated bool) error) *output {
	o := &output{log: log, limit: limit, causes: likelyCauses{}, failed: make(chan struct{})}
	o.stdout = lineWriter{output: o, onLine: stdout}
	o.stderr = lineWriter{output: o, onLine: ignoreLine}
	return o
}

func ignoreLine([]byte, bool) error { return nil }

func (o *output) fail(err error) {
	if o.err == nil && err != nil {
		o.err = err
		close(o.failed)
	}
}

// finish flushes unterminated last lines, and returns any output error.
func (o *output) finish() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, w := range []*lineWriter{&o.stdout, &o.stderr} {
		if len(w.line) > 0 {
			w.endLine()
		}
	}
	o.logLines()
	return o.err
}

// logLines passes on all complete lines at once, since each call costs a write.
func (o *output) logLines() {
	if o.lines.Len() > 0 {
		o.log(private.NewOutput(o.lines.String()))
		o.lines.Reset()
	}
}

// explain returns the reason why a finished command has failed. problem is the launcher's sentence.
func (o *output) explain(problem string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.size == 0 {
		return problem
	}
	return problem + o.causes.text() + runner.SeeLogs
}

// lineWriter splits stdout or stderr into lines.
type lineWriter struct {
	*output
	onLine    func(line []byte, truncated bool) error
	line      []byte
	truncated bool
	inPEMKey  bool // the previous line began or continued a private key
}

func (w *lineWriter) Write(p []byte) (int, error) {
	var total uint64
	for step := range slices.Chunk(p, stepSize) {
		outputQueue.Yield()
		total = w.split(step)
	}
	if total > floodSize && w.limit == 0 {
		<-time.After(time.Duration(costOf(p)) * time.Second / floodRate)
	}
	return len(p), nil
}

func costOf(p []byte) int { return len(p) + lineCost*bytes.Count(p, []byte("\n")) }

// split processes the complete lines, and returns the cost of all output so far.
func (w *lineWriter) split(p []byte) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	allowed := p
	if w.limit != 0 {
		allowed = p[:min(uint64(len(p)), w.limit-w.size)]
	}
	w.size += uint64(len(allowed))
	for part := range bytes.Lines(allowed) {
		text, ended := bytes.CutSuffix(part, []byte("\n"))
		fits := min(len(text), maxLineBytes-len(w.line))
		w.line = append(w.line, text[:fits]...)
		w.truncated = w.truncated || fits < len(text)
		if ended {
			w.endLine()
		}
	}
	w.logLines()
	if len(allowed) < len(p) {
		w.truncated = true
		w.fail(fmt.Errorf(`the command printed more than %d bytes; raise "output" in [command]`, w.limit))
	}
	w.cost += uint64(costOf(p))
	return w.cost
}

var (
	pemKeyStart = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----\s*$`)
	pemKeyBody  = regexp.MustCompile(`^\s*[A-Za-z0-9+/=]+\s*$`)
)

// maskedLine returns the current line without private keys. Any other line is unchanged.
func (w *lineWriter) maskedLine() string {
	if w.inPEMKey && pemKeyBody.Match(w.line) { // on its own, such a line is not recognizable
		return redact.Hidden
	}
	w.inPEMKey = pemKeyStart.Match(w.line)
	line := string(w.line)
	if w.truncated { // the last word may be the beginning of a key
		lastWord := strings.LastIndexAny(line, " \t\"") + 1
		line = line[:lastWord] + redact.Keys(line[lastWord:])
	}
	if redact.HasKey(line) {
		return redact.Keys(line)
	}
	return line
}

func (w *lineWriter) endLine() {
	line := w.maskedLine()
	if w.truncated {
		line += " [cut]"
	}
	w.lines.WriteString(line)
	w.lines.WriteByte('\n')
	w.causes.observe(w.line)
	if w.err == nil {
		w.fail(w.onLine(w.line, w.truncated))
	}
	w.line = w.line[:0]
	w.truncated = false
}
