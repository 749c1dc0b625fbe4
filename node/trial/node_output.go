package trial

import (
	"bytes"
	"io"
	"strings"
	"sync"
)

// tailSize is how many bytes of a temporary node's log are kept. A check of a program logs far less.
const tailSize = 1 << 20

// outputTail keeps the end of a process's output. It is safe for concurrent use.
type outputTail struct {
	copyTo io.Writer // may be nil

	mu   sync.Mutex
	kept []byte
}

// Write never fails, because nodeos would then die of SIGPIPE.
func (t *outputTail) Write(b []byte) (int, error) {
	if t.copyTo != nil {
		_, _ = t.copyTo.Write(b)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, b...)
	if len(t.kept) > 2*tailSize {
		// A key in the rest of a line that was cut could not be masked.
		_, wholeLines, _ := bytes.Cut(t.kept[len(t.kept)-tailSize:], []byte("\n"))
		t.kept = bytes.Clone(wholeLines)
	}
	return len(b), nil
}

func (t *outputTail) text() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.kept))
}
