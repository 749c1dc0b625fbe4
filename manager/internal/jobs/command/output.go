package command

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"roundtable/internal/lib/redact"
)

const (
	maxLineBytes = 64 << 10 // bytes per line; the rest is dropped
	maxTailLines = 3        // stderr lines quoted in a failure reason
	maxTailBytes = 240      // their total size; the cluster state stores up to 300 bytes of a reason

	// After floodSize bytes, output is throttled to floodRate bytes per second, so that it cannot hog the manager's
	// CPU. A job with an output limit is not throttled.
	floodSize, floodRate = 16 << 20, 1 << 20
)

// output splits a command's output into lines, logs them, and keeps those that explain a failure.
type output struct {
	stdout, stderr lineWriter
	failed         chan struct{} // closed when err is set

	mu     sync.Mutex
	log    io.Writer
	limit  uint64 // 0 means no limit
	size   uint64
	last   []string // latest stderr lines
	crash  string   // a Go program's crash message, which precedes its stack traces
	denial string   // the last line that suggests the sandbox denied access to a file
	err    error    // why the command must be stopped
}

func newOutput(log io.Writer, limit uint64, stdout func(line []byte, truncated bool) error) *output {
	o := &output{log: log, limit: limit, failed: make(chan struct{})}
	o.stdout, o.stderr = lineWriter{output: o, onLine: stdout}, lineWriter{output: o, onLine: o.recordStderr}
	return o
}

func (o *output) fail(err error) {
	if o.err == nil && err != nil {
		o.err = err
		close(o.failed)
	}
}

func (o *output) recordStderr(line []byte, _ bool) error {
	line = bytes.TrimSpace(line)
	if len(line) > 0 {
		o.last = append(o.last[max(len(o.last)-maxTailLines+1, 0):], string(line))
		switch text := o.last[len(o.last)-1]; {
		case strings.HasPrefix(text, "panic: "), strings.HasPrefix(text, "fatal error: "):
			o.crash = text
		case strings.HasPrefix(text, "SIGSEGV: "): // Go's runtime does not check every allocation
			o.crash = text + `; it may have reached the "memory" limit in [command]`
		}
	}
	return nil
}

// deniedPattern matches errors about files that could not be opened. Python, Node, Perl and Ruby report an unreadable
// module as missing.
var deniedPattern = regexp.MustCompile(`ermission denied|Read-only file system|ModuleNotFoundError|` +
	`Cannot find (module|package)|Can't locate .* in @INC|cannot load such file|` +
	`unable to open database file|cannot open shared object file`)

// finish flushes unterminated last lines, and returns any output error.
func (o *output) finish() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, w := range []*lineWriter{&o.stdout, &o.stderr} {
		if len(w.line) > 0 {
			w.endLine()
		}
	}
	return o.err
}

// explain appends the relevant output of a finished command to its error message.
func (o *output) explain(problem string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.denial != "" && o.crash == "" {
		lines := slices.Compact(append([]string{o.denial}, o.last[max(len(o.last)-1, 0):]...))
		return problem + `, perhaps because a path is missing from "read" or "write" in [command]: ` +
			strings.Join(lines, " | ")
	}
	for len(o.last) > 1 && len(strings.Join(o.last, " | ")) > maxTailBytes {
		o.last = o.last[1:]
	}
	return strings.TrimSuffix(problem+": "+cmp.Or(o.crash, strings.Join(o.last, " | ")), ": ")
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
	if total := w.split(p); total > floodSize && w.limit == 0 {
		<-time.After(time.Duration(len(p)) * time.Second / floodRate)
	}
	return len(p), nil
}

// split processes the complete lines, and returns the total output size so far.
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
	if len(allowed) < len(p) {
		w.truncated = true
		w.fail(fmt.Errorf(`the command printed more than %d bytes; raise "output" in [command]`, w.limit))
	}
	return w.size
}

var (
	pemKeyStart = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----\s*$`)
	pemKeyBody  = regexp.MustCompile(`^\s*[A-Za-z0-9+/=]+\s*$`)
)

// hidePEMKey replaces a line of a PEM key's body. Redaction sees one line at a time, and would not recognize it.
func (w *lineWriter) hidePEMKey() {
	if w.inPEMKey && pemKeyBody.Match(w.line) {
		w.line = append(w.line[:0], redact.Hidden...)
		return
	}
	w.inPEMKey = pemKeyStart.Match(w.line)
}

func (w *lineWriter) endLine() {
	if w.truncated { // drop the last word: redaction would not recognize the beginning of a secret
		w.line = w.line[:bytes.LastIndexAny(w.line, " \t\"")+1]
	}
	w.hidePEMKey()
	_, _ = io.WriteString(w.log, string(w.line)+"\n") // the log never fails
	if deniedPattern.Match(w.line) {
		w.denial = string(bytes.TrimSpace(w.line))
	}
	if w.err == nil {
		w.fail(w.onLine(w.line, w.truncated))
	}
	w.line = w.line[:0]
	w.truncated = false
}
