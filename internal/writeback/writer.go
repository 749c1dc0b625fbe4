// Package writeback writes large files without stalling the other users of their disk.
//
// The kernel keeps gigabytes of written data in memory, and then hands them to the disk all at once. A small sync, such
// as raft's, waits behind them for seconds. A Writer sends its data to the disk as it goes, and waits if the disk is
// slower. Every file that can exceed a few megabytes is written through one.
package writeback

import (
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// stepSize is how many bytes go to the disk at a time. A Writer has at most one step in memory, and one on its way.
const stepSize = 4 << 20

// ErrLost means that earlier writes may not have reached the disk. A later sync can succeed all the same.
var ErrLost = errors.New("written data did not reach the disk")

// Writer writes to a file. It does not make the data durable: the file's owner must still sync it. It is not safe for
// concurrent use, but a file may have several.
type Writer struct {
	file    *os.File
	pending int // bytes written since the last step
}

// To returns a Writer for a file.
func To(file *os.File) *Writer { return &Writer{file: file} }

// Write writes at the file's offset.
func (w *Writer) Write(p []byte) (int, error) {
	return w.inSteps(len(p), func(from, to int) (int, error) { return w.file.Write(p[from:to]) })
}

// WriteAt writes at an offset.
func (w *Writer) WriteAt(p []byte, offset int64) (int, error) {
	return w.inSteps(len(p), func(from, to int) (int, error) { return w.file.WriteAt(p[from:to], offset+int64(from)) })
}

// CopyN copies n bytes from another file's offset to this file's, within the kernel if possible.
func (w *Writer) CopyN(source *os.File, n int) error {
	_, err := w.inSteps(n, func(from, to int) (int, error) {
		copied, err := io.CopyN(w.file, source, int64(to-from))
		return int(copied), err
	})
	return err
}

// inSteps calls write for consecutive parts of size bytes, and returns how many it wrote.
func (w *Writer) inSteps(size int, write func(from, to int) (int, error)) (done int, err error) {
	for done < size && err == nil {
		var n int
		n, err = write(done, min(size, done+stepSize-w.pending))
		done += n
		w.pending += n
		if err == nil && w.pending >= stepSize {
			err = w.Flush()
		}
	}
	return done, err
}

// Flush waits for the previous step, and starts the next with what has been written. Call it before you leave a file
// that you do not sync at once. Its error is ErrLost.
func (w *Writer) Flush() error {
	if w.pending == 0 {
		return nil
	}
	w.pending = 0
	const wholeFile = 0
	err := unix.SyncFileRange(int(w.file.Fd()), 0, wholeFile, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE)
	if err == nil || errors.Is(err, errors.ErrUnsupported) { // as in some sandboxes
		return nil
	}
	return fmt.Errorf("%s: %w: %w", w.file.Name(), ErrLost, err)
}
