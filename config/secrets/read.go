package secrets

import (
	"io"
	"os"
	"syscall"

	"roundtable/internal/textfile"
)

const maxSecretFile = 64 << 10 // bytes read from a file of keys or credentials

// ReadWhole returns a file that may be long, such as a config.ini with a list of accounts.
func ReadWhole(file string) (string, error) { return readDecoded(file, textfile.MaxSize) }

// readDecoded returns the start of a file, decoded as the manager decodes the files that it uses. It never blocks on a
// named pipe or a zero-size kernel file.
func readDecoded(file string, limit int64) (string, error) {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(f), limit))
	return string(text), err
}
