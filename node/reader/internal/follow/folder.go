package follow

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/durable"
)

const pieceExtension = ".dmlog"

// Folder is the path of the folder that holds the rotated deep-mind log. Each numbered file of that log is called a
// piece.
type Folder string

// In returns the Folder of a reader whose files are in dir.
func In(dir string) Folder { return Folder(filepath.Join(dir, "deep-mind")) }

// Link returns the symlink through which nodeos writes.
func (f Folder) Link() string { return f.path("current") }

func (f Folder) path(name string) string { return filepath.Join(string(f), name) }

func (f Folder) piece(number uint64) string { return f.path(pieceName(number)) }

func pieceName(number uint64) string { return fmt.Sprintf("%010d%s", number, pieceExtension) }

// pieceNumber returns the number in a piece's file name, or 0 for any other name.
func pieceNumber(name string) uint64 {
	number, err := strconv.ParseUint(strings.TrimSuffix(name, pieceExtension), 10, 63)
	if err != nil || pieceName(number) != name {
		return 0
	}
	return number
}

// pieces returns the piece numbers in ascending order. A missing folder has none.
func (f Folder) pieces() ([]uint64, error) {
	entries, err := os.ReadDir(string(f))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var numbers []uint64
	for _, entry := range entries {
		if number := pieceNumber(entry.Name()); number != 0 {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// size returns 0 for a deleted piece.
func (f Folder) size(number uint64) (int64, error) {
	info, err := os.Stat(f.piece(number))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// linked returns the piece number that the link points to, or 0 if there is no link. On error it returns 0 too: a new
// piece is still numbered after all that exist, and never replaces one.
func (f Folder) linked() uint64 {
	target, _ := os.Readlink(f.Link())
	return pieceNumber(target)
}

// Rotate creates the next piece and points the link to it. It never reuses a piece, not even an empty one, because
// after a power loss the checkpoint may point beyond that piece's end.
func (f Folder) Rotate() error {
	if err := f.rotate(); err != nil {
		return fmt.Errorf("rotate the deep-mind log: %w", err)
	}
	return nil
}

func (f Folder) rotate() error {
	if err := durable.MkdirAll(string(f)); err != nil {
		return err
	}
	numbers, err := f.pieces()
	if err != nil {
		return err
	}
	// Also check the link and the checkpoint, because an operator may have removed the newest piece.
	next := slices.Max(append(numbers, f.linked(), f.checkpointPosition().Piece)) + 1
	file, err := os.OpenFile(f.piece(next), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	link := f.path(".current")
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Symlink(pieceName(next), link); err != nil {
		return err
	}
	if err := os.Rename(link, f.Link()); err != nil {
		return err
	}
	return durable.Sync(string(f))
}

// Measure returns the size of the current piece, and the number of bytes after the checkpoint.
func (f Folder) Measure() (current, backlog int64, err error) {
	if current, err = f.size(f.linked()); err == nil {
		backlog, err = f.bytesAfter(f.checkpointPosition())
	}
	if err != nil {
		return 0, 0, fmt.Errorf("get the size of the deep-mind log: %w", err)
	}
	return current, backlog, nil
}

func (f Folder) bytesAfter(at position) (int64, error) {
	numbers, err := f.pieces()
	if err != nil {
		return 0, err
	}
	var total int64
	for _, number := range numbers {
		if number < at.Piece {
			continue
		}
		size, err := f.size(number)
		if err != nil {
			return 0, err
		}
		if number == at.Piece {
			size = max(size-at.Offset, 0)
		}
		total += size
	}
	return total, nil
}
