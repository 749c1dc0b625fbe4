package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/internal/stuck"
	"roundtable/internal/textfile"
)

// maxEnv is the maximum size of a credentials file, in bytes.
const maxEnv = 64 << 10

// envNames matches the variables allowed in a credentials file: those used by the cloud SDKs.
var envNames = regexp.MustCompile(`^(AWS|AZURE|GOOGLE|GCE|STORAGE_EMULATOR|SSL_CERT)_[A-Z0-9_]+$`)

// ReadEnv reads a credentials file for Options.Env: shell-style assignments, with comments, quotes and export. The file
// must belong to the process's user or root and pass fsutil.CheckPrivate. Errors never quote a value or a
// nonexistent path.
func ReadEnv(path string) ([]string, error) {
	env, err := stuck.Try(path, func() ([]string, error) { return readEnv(path) })
	if errors.Is(err, stuck.ErrNoAnswer) {
		return nil, &Problem{Code: Stalled, Hint: stuck.Hint, Err: err}
	}
	return env, err
}

func readEnv(path string) ([]string, error) {
	if err := redact.CheckPath(path); errors.Is(err, fs.ErrNotExist) {
		return nil, &Problem{Code: BadEnv, Hint: "create the file, or correct its path", Err: err}
	} else if err != nil {
		return nil, problem(BadEnv, err, "")
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a named pipe must not block
	if err != nil {
		return nil, problem(BadEnv, err, "%s", path)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, problem(BadEnv, err, "%s", path)
	}
	switch s, ok := info.Sys().(*syscall.Stat_t); {
	case !info.Mode().IsRegular():
		return nil, problem(BadEnv, errors.New("it is not a regular file"), "%s", path)
	case fsutil.CheckPrivate(path, info) != nil:
		return nil, &Problem{
			Code: BadEnv, Message: path, Hint: "chmod 600 " + hint.Quote(path), Err: errors.New("other users can read it"),
		}
	case ok && s.Uid != 0 && int(s.Uid) != os.Geteuid():
		return nil, &Problem{Code: BadEnv, Message: path, Hint: "chown it to the user that roundtable runs as",
			Err: errors.New("it belongs to another user")}
	}
	data, err := io.ReadAll(io.LimitReader(f, maxEnv+1))
	if err != nil {
		return nil, problem(BadEnv, err, "%s", path)
	}
	env, err := ParseEnv(path, data)
	resolveFiles(env, path)
	return env, err
}

// ParseEnv is ReadEnv for the content of a file. name stands for it in errors.
func ParseEnv(name string, data []byte) ([]string, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, problem(BadEnv, err, "%s", name)
	}
	env, line, err := parseEnv(data)
	if err != nil {
		return nil, problem(BadEnv, err, "%s, line %d", name, line)
	}
	return env, nil
}

// environment looks up variables in a list, and then in the process's environment. The list is never exported to the
// process's environment, which other repositories and child processes share. A variable that is never looked up has no
// effect.
type environment struct {
	list []string
	used map[string]bool
}

func newEnvironment(list []string) *environment { return &environment{list, map[string]bool{}} }

// get returns a variable's value, trying each of its alternative names.
func (e *environment) get(names ...string) string {
	if v := e.fromList(names...); v != "" {
		return v
	}
	for _, name := range names {
		if v := os.Getenv(name); v != "" {
			return v
		}
	}
	return ""
}

// fromList is like get, but ignores the process's environment. The last assignment wins.
func (e *environment) fromList(names ...string) (value string) {
	for _, name := range names {
		e.used[name] = true
	}
	for _, name := range names {
		for _, pair := range e.list {
			if v, found := strings.CutPrefix(pair, name+"="); found {
				value = v
			}
		}
		if value != "" {
			return value
		}
	}
	return ""
}

// has reports whether the list has a value for one of the names, without marking any as used.
func (e *environment) has(names ...string) bool {
	return (&environment{e.list, map[string]bool{}}).fromList(names...) != ""
}

// unused returns the names in the list that were never looked up.
func (e *environment) unused() (names []string) {
	for _, pair := range e.list {
		if name, _, _ := strings.Cut(pair, "="); !e.used[name] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// readNamedFile reads the file that a variable names. If no such file exists, the error omits the value, which may be
// the secret itself.
func readNamedFile(variable, path string, read func(string) ([]byte, error)) ([]byte, error) {
	if err := redact.CheckPath(path); err != nil {
		return nil, fmt.Errorf("%s must be the path of a file: %w", variable, err)
	}
	return read(path)
}
