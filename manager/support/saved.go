package support

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
	"roundtable/internal/redact"
)

const (
	saveInterval = time.Second
	maxFileBytes = 1 << 20 // rotation threshold
)

func savedFile(home string) string { return filepath.Join(home, "log", "recent.jsonl") }

// blocksFile stores nodeos' per-block log lines, which would displace all others from savedFile within an hour.
func blocksFile(home string) string { return filepath.Join(home, "log", "blocks.jsonl") }

// Load reads the member's secrets, and prepends the lines saved by earlier manager processes. It returns the ID of the
// last saved line.
func (l *Log) Load(home string) (saved int64, err error) {
	redact.Learn(secretsOf(l.settings()))
	var lines []wire.LogLine
	var rotated int64
	for _, file := range []string{savedFile(home) + ".1", savedFile(home), blocksFile(home) + ".1", blocksFile(home)} {
		text, readErr := os.ReadFile(file)
		if !errors.Is(readErr, fs.ErrNotExist) {
			err = errors.Join(err, readErr)
		}
		for encoded := range bytes.Lines(text) {
			var line wire.LogLine
			if json.Unmarshal(encoded, &line) == nil { // a crash can leave half a line
				lines = append(lines, line)
			}
		}
		if file == savedFile(home)+".1" && len(lines) > 0 {
			rotated = lines[0].ID
		}
	}
	slices.SortStableFunc(lines, func(a, b wire.LogLine) int { return cmp.Compare(a.ID, b.ID) })
	earlier := NewLog(nil)
	for _, line := range slices.Compact(lines) { // a partly failed write may have left duplicates
		earlier.add(line)
	}
	saved = earlier.newest
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		earlier.add(line)
	}
	l.lines = earlier.lines
	l.size = earlier.size
	l.lost = earlier.lost
	l.rotated = rotated
	l.newest = earlier.newest
	return saved, err
}

// Save appends the lines after the given ID to files in the home, redacted, until ctx ends. Failed writes are retried
// while the lines are still in memory.
func (l *Log) Save(ctx context.Context, home string, after int64) {
	for last := false; !last; _ = clock.Sleep(ctx, clock.NextTick(saveInterval)) {
		l.await(ctx, after)
		last = ctx.Err() != nil
		learn := sync.OnceFunc(func() { redact.Learn(secretsOf(l.settings())) })
		page := l.rawPage(Query{After: after})
		for end := page.Newest; after < end && l.saveLines(home, page.Lines, learn) == nil; {
			after = page.Next
			page = l.rawPage(Query{After: after})
		}
	}
}

// saveLines redacts lines and appends each to its file. learn rereads the secrets; it is skipped if all lines are about
// blocks, since those arrive every second.
func (l *Log) saveLines(home string, lines []wire.LogLine, learn func()) error {
	var blocks, others []wire.LogLine
	for _, line := range lines {
		if IsBlockLine(line) {
			blocks = append(blocks, line)
		} else {
			others = append(others, line)
		}
	}
	if len(others) > 0 {
		learn()
	}
	l.redactLines(others)
	l.redactLines(blocks)
	if err := appendLines(savedFile(home), others); err != nil {
		return err
	}
	return appendLines(blocksFile(home), blocks)
}

func appendLines(file string, lines []wire.LogLine) error {
	if len(lines) == 0 {
		return nil
	}
	var text bytes.Buffer
	for _, line := range lines {
		if err := json.NewEncoder(&text).Encode(line); err != nil {
			return err
		}
	}
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := os.Stat(file); err == nil && info.Size() > maxFileBytes {
		if err := os.Rename(file, file+".1"); err != nil {
			return err
		}
	}
	f, err := os.OpenFile(file, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	err = endLastLine(f)
	if err == nil {
		_, err = f.Write(text.Bytes())
	}
	return errors.Join(err, f.Close())
}

// endLastLine adds a missing final newline. A crash or a full disk can leave half a line, which would spoil the next.
func endLastLine(f *os.File) error {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	var last [1]byte
	if _, err := f.ReadAt(last[:], info.Size()-1); err != nil || last[0] == '\n' {
		return err
	}
	_, err = f.WriteString("\n")
	return err
}
