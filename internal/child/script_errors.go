package child

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"syscall"

	"roundtable/internal/textfile"
)

// firstLine returns the start of a file up to its first newline; nil if it cannot be read.
func firstLine(path string) []byte {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe must not block
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 256)) // as much as the kernel reads of a script
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return line
}

// ErrLineEndings means that a script was not started because it has Windows line endings.
var ErrLineEndings = errors.New("has Windows line endings (CRLF)")

// checkLineEndings refuses a script with Windows line endings. It would fail with a misleading error about another
// file, or run with a carriage return after every command.
func checkLineEndings(path string) error {
	if line := firstLine(path); bytes.HasPrefix(line, []byte("#!")) && bytes.HasSuffix(line, []byte("\r")) {
		return lineEndingsError{path}
	}
	return nil
}

// lineEndingsError is an ENOEXEC, since the program's file is at fault, and not the host.
type lineEndingsError struct{ path string }

func (lineEndingsError) Unwrap() []error { return []error{ErrLineEndings, syscall.ENOEXEC} }

func (e lineEndingsError) Error() string {
	return fmt.Sprintf("%s %v; convert it with dos2unix", e.path, ErrLineEndings)
}

// CheckProgramFile returns why a program cannot be started, as far as its file tells. It runs nothing.
func CheckProgramFile(program string) error {
	path, err := exec.LookPath(program)
	if err != nil {
		return err
	}
	if err := checkLineEndings(path); err != nil {
		return err
	}
	line := firstLine(path)
	if textfile.HasByteOrderMark(line) {
		return fmt.Errorf("%s: %w", path, explainStart(path, syscall.ENOEXEC))
	}
	command, script := bytes.CutPrefix(line, []byte("#!"))
	if words := bytes.Fields(command); script && len(words) > 0 {
		if _, err := os.Stat(string(words[0])); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", path, explainStart(path, syscall.ENOENT))
		}
	}
	return nil
}

// explainStart adds the cause to the kernel's error when a program cannot be started.
func explainStart(path string, err error) error {
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOEXEC) {
		return err
	}
	line := firstLine(path)
	command, script := bytes.CutPrefix(line, []byte("#!"))
	switch words := bytes.Fields(command); {
	case textfile.HasByteOrderMark(line):
		return fmt.Errorf("%w: the script begins with a byte order mark; save it as UTF-8 without one", err)
	case script && len(words) > 0:
		return fmt.Errorf("%w: the script's interpreter %q cannot be run", err, words[0])
	case line != nil && !bytes.HasPrefix(line, []byte("\x7fELF")):
		return fmt.Errorf("%w: a script must begin with a line such as #!/bin/sh", err)
	case line != nil: // the kernel says "no such file" if the loader that the program names is missing
		return fmt.Errorf("%w: the file exists, but is damaged, or was built for another CPU or system", err)
	}
	return err
}
