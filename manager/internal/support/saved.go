package support

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"roundtable/api/wire"
	"roundtable/clock"
	"roundtable/internal/lib/redact"
)

const (
	saveEvery = time.Second
	maxSaved  = 1 << 20 // bytes of the file, after which it replaces the previous one
)

func savedFile(home string) string { return filepath.Join(home, "log", "recent.jsonl") }

// Load reads the member's secrets, and puts the saved lines of earlier runs before those of this one. It returns the
// ID of the last saved line.
func (l *Log) Load(home string) (saved int64, err error) {
	redact.Learn(secretsOf(l.settings()))
	earlier := NewLog(nil)
	for _, file := range []string{savedFile(home) + ".1", savedFile(home)} {
		text, readErr := os.ReadFile(file)
		if !errors.Is(readErr, fs.ErrNotExist) {
			err = errors.Join(err, readErr)
		}
		for encoded := range bytes.Lines(text) {
			var line wire.LogLine
			if json.Unmarshal(encoded, &line) == nil { // a crash can leave half a line
				earlier.add(line)
			}
		}
	}
	saved = earlier.newest
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		earlier.add(line)
	}
	l.lines, l.size, l.lost, l.newest = earlier.lines, earlier.size, earlier.lost, earlier.newest
	return saved, err
}

// Save appends the lines after the given one to a file in the home, redacted, until ctx ends. Lines that cannot be
// written are tried again while they are in memory.
func (l *Log) Save(ctx context.Context, home string, after int64) {
	for last := false; !last; _ = clock.Sleep(ctx, clock.NextTick(saveEvery)) {
		l.await(ctx, after)
		last = ctx.Err() != nil
		redact.Learn(secretsOf(l.settings()))
		page := l.Page(Query{After: after})
		for end := page.Newest; after < end && appendLines(savedFile(home), page.Lines) == nil; {
			after = page.Next
			page = l.Page(Query{After: after})
		}
	}
}

func appendLines(file string, lines []wire.LogLine) error {
	var text bytes.Buffer
	for _, line := range lines {
		if err := json.NewEncoder(&text).Encode(line); err != nil {
			return err
		}
	}
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := os.Stat(file); err == nil && info.Size() > maxSaved {
		if err := os.Rename(file, file+".1"); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text.Bytes())
	return errors.Join(err, f.Close())
}
