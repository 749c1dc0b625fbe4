package textlimit

import (
	"bufio"
	"fmt"
	"io"
)

// MaxLine is the maximum size in bytes of an answer to a prompt, or of a join string, on stdin.
const MaxLine = 64 << 10

// ErrLongLine means that a line exceeds MaxLine.
var ErrLongLine = fmt.Errorf("the line is longer than the limit of %d KiB", MaxLine>>10)

// ReadLine returns the first line of r with its newline, or the partial line and an error. It may read past the line.
func ReadLine(r io.Reader) (string, error) {
	line, err := bufio.NewReader(io.LimitReader(r, MaxLine+1)).ReadString('\n')
	if len(line) > MaxLine {
		return "", ErrLongLine
	}
	return line, err
}
