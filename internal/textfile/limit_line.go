package textfile

import (
	"bufio"
	"fmt"
	"io"
)

// MaxLine is the byte limit for a line on stdin: a prompt's answer, or the string for joining a cluster.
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
