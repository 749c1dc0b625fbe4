package spec

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/fsm"
	"roundtable/internal/hint"
	"roundtable/internal/memo"
	"roundtable/internal/tomlfile"
)

// maxFiles limits the work of one folder scan.
const maxFiles = 4 * fsm.MaxJobs

type fileContent struct {
	text     []byte
	modified time.Time
	err      *Error // why it cannot be read or trusted
}

func (r fileContent) same(other fileContent) bool {
	if !bytes.Equal(r.text, other.text) || !r.modified.Equal(other.modified) {
		return false
	}
	if r.err == nil || other.err == nil {
		return r.err == nil && other.err == nil
	}
	return *r.err == *other.err
}

// listing is the result of one folder scan.
type listing struct {
	files map[string]fileContent // by file name
	err   *Error                 // error about the folder itself
	// unreadable means that the folder could not be read, so files is meaningless.
	unreadable bool
}

// readFolder reads all job files. A folder that does not exist has none.
func readFolder(dir string) listing {
	name := tomlfile.Printable(filepath.Base(dir)) + "/"
	unreadable := func(cause string) listing {
		return listing{unreadable: true, err: &Error{File: name, Cause: "the folder cannot be read: " + cause,
			Hint: "jobs.dir must be a folder that the manager's user can read"}}
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Lstat(dir); err == nil {
			return unreadable("it is a dangling symlink")
		}
		return listing{}
	case err != nil:
		return unreadable(fsErrorText(err))
	case !info.IsDir():
		return unreadable("it is not a folder")
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return unreadable(fsErrorText(err))
	}
	var names []string
	for _, entry := range entries {
		if isJobFile(entry.Name()) {
			names = append(names, entry.Name())
		}
	}
	if len(names) == 0 {
		return listing{}
	}
	if err := checkWriters(dir, name, info); err != nil {
		return listing{err: err}
	}
	if len(names) > maxFiles {
		return listing{unreadable: true, err: &Error{File: name, Cause: fmt.Sprintf("it has %d job files", len(names)),
			Hint: fmt.Sprintf("a cluster can have at most %d jobs; is jobs.dir the right folder?", fsm.MaxJobs)}}
	}
	found := listing{files: make(map[string]fileContent, len(names))}
	for _, name := range names {
		found.files[name] = readFile(filepath.Join(dir, name))
	}
	return found
}

// EachPath calls visit for a folder of jobs, and then for each of its job files.
func EachPath(dir string, visit func(path string)) {
	visit(dir)
	entries, _ := os.ReadDir(dir) // Read reports the error
	for _, entry := range entries {
		if isJobFile(entry.Name()) {
			visit(filepath.Join(dir, entry.Name()))
		}
	}
}

// isJobFile excludes keys, scripts, hidden files, and leftovers of editors and package managers. It includes slightly
// misnamed files, so that they are reported instead of ignored.
func isJobFile(name string) bool {
	lower := strings.ToLower(name)
	return !strings.ContainsAny(name[:1], ".#~") &&
		(strings.HasSuffix(lower, extension) || strings.HasSuffix(lower, extension+".txt"))
}

func readFile(path string) fileContent {
	name := tomlfile.Printable(filepath.Base(path))
	refuse := func(cause, hint string) fileContent {
		return fileContent{err: &Error{File: name, Cause: cause, Hint: hint}}
	}
	unreadable := func(err error) fileContent {
		return refuse("it cannot be read: "+fsErrorText(err), "the manager's user must be able to read it")
	}
	if !strings.HasSuffix(path, extension) {
		return refuse("the name of a job's file must end in "+extension, "rename it")
	}
	file, err := readOpened(path)
	switch {
	case err != nil:
		return unreadable(err)
	case !file.info.Mode().IsRegular():
		return refuse("it is not a regular file", "rename or remove it")
	}
	if err := checkWriters(path, name, file.info); err != nil {
		return fileContent{err: err}
	}
	return fileContent{text: file.text, modified: file.info.ModTime()}
}

// openedFile has the owner and the text of one and the same file.
type openedFile struct {
	info fs.FileInfo
	text []byte // nil unless it is a regular file
}

var readOpened = memo.PerFile(func(path string) (opened openedFile, err error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // do not block on a named pipe
	if err != nil {
		return opened, err
	}
	defer func() { _ = file.Close() }()
	opened.info, err = file.Stat()
	if err == nil && opened.info.Mode().IsRegular() {
		opened.text, err = io.ReadAll(io.LimitReader(file, MaxText+1))
	}
	return opened, err
})

// checkWriters rejects a path that another user could modify to run a program as the manager's user.
func checkWriters(path, name string, info fs.FileInfo) *Error {
	var cause, fix string
	switch owner, ok := info.Sys().(*syscall.Stat_t); {
	case ok && owner.Uid != 0 && int(owner.Uid) != os.Geteuid():
		cause = fmt.Sprintf("it belongs to user %d", owner.Uid)
		fix = "chown it to root or the manager's user"
	case info.Mode()&0o002 != 0, info.Mode()&0o020 != 0 && (!ok || !privateGroup(owner.Uid, owner.Gid)):
		cause = fmt.Sprintf("other users can write to it (mode %04o)", info.Mode().Perm())
		fix = "chmod go-w " + hint.Quote(tomlfile.Printable(path))
	default:
		return nil
	}
	if errors.Is(unix.Access(path, unix.W_OK), unix.EROFS) { // Kubernetes mounts a ConfigMap read-only with mode 0777
		return nil
	}
	return &Error{File: name, Cause: cause, Hint: fix}
}

// privateGroup reports whether gid is the user's private group. Such users commonly have umask 002. On error it returns
// false, so the group is not trusted.
func privateGroup(uid, gid uint32) bool {
	owner, err := user.LookupId(strconv.FormatUint(uint64(uid), 10))
	if err != nil || uid == 0 || owner.Gid != strconv.FormatUint(uint64(gid), 10) {
		return false // containers put every user into root's group
	}
	group, err := user.LookupGroupId(owner.Gid)
	return err == nil && group.Name == owner.Username
}

// fsErrorText returns a file system error without its path.
func fsErrorText(err error) string {
	if onPath, ok := errors.AsType[*fs.PathError](err); ok {
		err = onPath.Err
	}
	return err.Error()
}
