package runner

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"roundtable/fsm"
	"roundtable/internal/private"
)

const (
	maxKeptLogs      = 16        // per job; exceeds the number of concurrent attempts
	maxLogSize       = 256 << 10 // bytes per attempt
	truncationNotice = "[earlier output was dropped]\n"
)

// ErrNoOutput means that this member has no output for the requested attempt.
var ErrNoOutput = errors.New("this member has no output from that attempt")

// Logs is the folder for the output of this member's attempts. It keeps the last 256 KiB of each job's last 16 attempts
// that printed anything.
type Logs string

// Output is what one attempt printed. Text is untrusted, and need not be UTF-8.
type Output struct {
	Firing  uint64 // the job's run; 0 for the removal of an expired item
	Attempt uint64
	Text    private.Output
}

func (o Output) fileName() string { return fmt.Sprintf("%d-%d.log", o.Firing, o.Attempt) }

// Read returns the newest output of a job that matches a firing and an attempt; 0 matches any. The attempt may
// still be running.
func (l Logs) Read(job string, firing, attempt uint64) (Output, error) {
	if !fsm.IsValidJobName(job) {
		return Output{}, ErrNoOutput
	}
	all, err := l.list(job)
	if err != nil {
		return Output{}, err
	}
	for _, o := range slices.Backward(all) {
		if (firing != 0 && o.Firing != firing) || (attempt != 0 && o.Attempt != attempt) {
			continue
		}
		if text, err := os.ReadFile(l.path(job, o)); !errors.Is(err, fs.ErrNotExist) {
			o.Text = private.NewOutput(string(text))
			return o, err
		}
	}
	return Output{}, ErrNoOutput
}

func (l Logs) path(job string, o Output) string { return filepath.Join(string(l), job, o.fileName()) }

// list returns a job's outputs without their contents, oldest first.
func (l Logs) list(job string) ([]Output, error) {
	entries, err := os.ReadDir(filepath.Join(string(l), job))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []Output
	for _, e := range entries {
		var o Output
		if _, err := fmt.Sscanf(e.Name(), "%d-%d.log", &o.Firing, &o.Attempt); err == nil && o.fileName() == e.Name() {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b Output) int { return cmp.Compare(a.Attempt, b.Attempt) })
	return all, nil
}

// create opens an attempt's log file, and removes the job's oldest logs.
func (l Logs) create(job string, o Output) (*os.File, error) {
	if err := os.MkdirAll(filepath.Join(string(l), job), 0o700); err != nil {
		return nil, err
	}
	all, err := l.list(job)
	if err != nil {
		return nil, err
	}
	for _, old := range all[:max(len(all)-maxKeptLogs+1, 0)] {
		_ = os.Remove(l.path(job, old)) // the next attempt tries again
	}
	return os.OpenFile(l.path(job, o), os.O_CREATE|os.O_TRUNC|os.O_RDWR|os.O_APPEND, 0o600)
}

// dropNewerThan removes a job's output from attempts after a log index.
func (l Logs) dropNewerThan(job string, index uint64) error {
	all, err := l.list(job)
	for _, o := range all {
		if o.Attempt > index {
			err = errors.Join(err, os.Remove(l.path(job, o)))
		}
	}
	return err
}

// attemptLog writes one attempt's output. On a full disk, the output is lost but the attempt continues.
type attemptLog struct {
	open func() (*os.File, error) // called at the first write

	mu   sync.Mutex
	file *os.File
	size int
	err  error
}

func (l *attemptLog) append(text private.Output) {
	p := []byte(text.Reveal())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err == nil && len(p) > 0 {
		l.err = l.write(p)
	}
}

func (l *attemptLog) write(p []byte) (err error) {
	if l.file == nil {
		if l.file, err = l.open(); err != nil {
			return err
		}
	}
	if l.size+len(p) > maxLogSize {
		p = p[max(len(p)-maxLogSize/2, 0):]
		kept := make([]byte, min(maxLogSize/2-len(p), l.size))
		if _, err := l.file.ReadAt(kept, int64(l.size-len(kept))); err != nil {
			return err
		}
		if err := l.file.Truncate(0); err != nil {
			return err
		}
		l.size = 0
		p = slices.Concat([]byte(truncationNotice), kept, p)
	}
	l.size += len(p)
	_, err = l.file.Write(p)
	return err
}

// close returns why output was lost, if any was. Later writes are dropped.
func (l *attemptLog) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := l.err
	l.err = fs.ErrClosed
	if l.file != nil {
		err = errors.Join(err, l.file.Close())
	}
	return err
}
