package command

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"

	"roundtable/node"
)

const (
	maxLine   = 64 << 10 // bytes of a line; the rest is dropped
	lastLines = 3        // of stderr, in the reason of a failure
	lastBytes = 240      // of these lines together: the state keeps 300 bytes of a reason
)

// output takes what a command prints: it limits it, logs it without private keys, and splits it into lines.
type output struct {
	stdout, stderr lineWriter
	failed         chan struct{} // closed when err is set

	mu    sync.Mutex
	log   io.Writer
	limit uint64
	env   map[string]string // the command's
	size  uint64
	last  []string // of stderr
	crash string   // why a Go program has crashed, which it prints before its stacks
	err   error    // why the command must be stopped
}

func newOutput(log io.Writer, limit uint64, stdout func(line []byte, cut bool) error) *output {
	o := &output{log: log, limit: limit, failed: make(chan struct{})}
	o.stdout, o.stderr = lineWriter{output: o, take: stdout}, lineWriter{output: o, take: o.remember}
	return o
}

func (o *output) fail(err error) {
	if o.err == nil && err != nil {
		o.err = err
		close(o.failed)
	}
}

func (o *output) remember(line []byte, _ bool) error {
	if line = bytes.TrimSpace(line); len(line) > 0 {
		o.last = append(o.last[max(len(o.last)-lastLines+1, 0):], o.mask(string(line)))
		switch text := o.last[len(o.last)-1]; {
		case strings.HasPrefix(text, "panic: "), strings.HasPrefix(text, "fatal error: "):
			o.crash = text
		case strings.HasPrefix(text, "SIGSEGV: "): // Go's runtime does not check every allocation
			o.crash = text + "; it may have reached its limit, memory in [command]"
		}
	}
	return nil
}

var secretVariable = regexp.MustCompile(`(?i)key|secret|token|pass`)

// mask hides private keys and the values of secret variables. A failure's reason goes to members that do not know them.
func (o *output) mask(line string) string {
	for name, value := range o.env {
		if len(value) >= 6 && secretVariable.MatchString(name) {
			line = strings.ReplaceAll(line, value, "***")
		}
	}
	return node.Mask(line)
}

// finish takes the last lines if they lack a newline. It returns the end of stderr, and what was wrong with the output.
func (o *output) finish() (stderr string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, w := range []*lineWriter{&o.stdout, &o.stderr} {
		if len(w.line) > 0 {
			w.endLine()
		}
	}
	for len(o.last) > 1 && len(strings.Join(o.last, " | ")) > lastBytes {
		o.last = o.last[1:]
	}
	stderr = cmp.Or(o.crash, strings.Join(o.last, " | "))
	return strings.ToValidUTF8(stderr[:min(len(stderr), lastBytes)], "?"), o.err
}

// lineWriter is one stream of an output.
type lineWriter struct {
	*output
	take func(line []byte, cut bool) error
	line []byte
	cut  bool
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	room := w.limit - w.size
	allowed := p[:min(uint64(len(p)), room)]
	w.size += uint64(len(allowed))
	for part := range bytes.Lines(allowed) {
		text, ended := bytes.CutSuffix(part, []byte("\n"))
		fits := min(len(text), maxLine-len(w.line))
		w.line, w.cut = append(w.line, text[:fits]...), w.cut || fits < len(text)
		if ended {
			w.endLine()
		}
	}
	if len(allowed) < len(p) {
		w.fail(fmt.Errorf("the command printed more than %d bytes; raise output in [command]", w.limit))
	}
	return len(p), nil
}

func (w *lineWriter) endLine() {
	_, _ = io.WriteString(w.log, node.Mask(string(w.line))+"\n") // the log never fails
	if w.err == nil {
		w.fail(w.take(w.line, w.cut))
	}
	w.line, w.cut = w.line[:0], false
}
