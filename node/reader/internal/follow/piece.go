package follow

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"

	"roundtable/node/reader/internal/deepmind"
)

var errShort = errors.New("the piece ends before the position")

// locate returns the first piece (log file) with a number >= from, or 0. A piece is complete once nodeos has written to
// a later one.
func (f Folder) locate(from uint64) (number uint64, complete bool, err error) {
	numbers, err := f.pieces()
	i, _ := slices.BinarySearch(numbers, from)
	if err != nil || i == len(numbers) {
		return 0, false, err
	}
	for _, later := range numbers[i+1:] {
		if size, err := f.size(later); err != nil || size > 0 {
			return numbers[i], err == nil, err
		}
	}
	return numbers[i], false, nil
}

// pieceReader reads a piece up to its first zero byte. nodeos prints none, but after a power loss a file can contain
// zeros in place of unsynced data.
type pieceReader struct {
	file      *os.File
	offset    int64
	foundZero bool
	err       error // I/O error
}

func (f Folder) open(at position) (*pieceReader, error) {
	file, err := os.Open(f.piece(at.Piece))
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil && info.Size() < at.Offset {
		err = errShort
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return &pieceReader{file: file, offset: at.Offset}, nil
}

func (r *pieceReader) Read(p []byte) (int, error) {
	n, err := r.file.ReadAt(p, r.offset)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
		return 0, err
	}
	if i := bytes.IndexByte(p[:n], 0); i >= 0 {
		n = i
		r.foundZero = true
	}
	r.offset += int64(n)
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

type pieceStart int

const (
	undecided pieceStart = iota
	withStartupLines
	withoutStartupLines
)

// pieceStart determines whether a piece begins with nodeos' startup lines. Operation lines may precede the version
// line, but no block does. The first genesis operation also counts as a startup line, because block 2 includes it.
func (f Folder) pieceStart(number uint64) (pieceStart, error) {
	piece, err := f.open(position{Piece: number})
	if err != nil {
		return undecided, err
	}
	defer piece.file.Close()
	for lines := deepmind.NewScanner(piece); ; {
		line, err := lines.Next()
		switch {
		case piece.err != nil:
			return undecided, piece.err
		case errors.Is(err, deepmind.ErrNoMemory):
			return undecided, badLine(piece.file.Name(), position{number, lines.Offset(), lines.Line()}, err)
		case errors.Is(err, io.EOF) && !piece.foundZero:
			return undecided, nil
		case err != nil, bytes.HasPrefix(line, []byte("DMLOG START_BLOCK ")):
			return withoutStartupLines, nil
		case bytes.HasPrefix(line, []byte("DMLOG DEEP_MIND_VERSION ")),
			bytes.HasPrefix(line, []byte("DMLOG RLIMIT_OP CONFIG INS ")):
			return withStartupLines, nil
		}
	}
}
