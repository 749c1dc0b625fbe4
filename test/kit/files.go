package kit

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// This file reads and writes files in tests. Every function ends the test on an error.

// FileContent is a file's content as text or bytes.
type FileContent interface{ ~string | ~[]byte }

// ReadFile returns a file's text.
func ReadFile(t TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

// WriteFile creates or overwrites a file, and returns its path. Missing parent folders are created. New files and
// folders are private to the user; an existing file keeps its mode.
func WriteFile[C FileContent](t TB, path string, content C) string {
	t.Helper()
	Mkdir(t, filepath.Dir(path))
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// WriteFileMode is WriteFile that also sets the file's mode, whatever the umask. Use it for programs: it keeps this
// process from forking meanwhile, because a child would hold the file open until its exec, and running the program
// would fail with ETXTBSY.
func WriteFileMode[C FileContent](t TB, path string, content C, mode fs.FileMode) string {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	must(t, os.Chmod(WriteFile(t, path, content), mode))
	return path
}

// CopyFile writes the content of one file to another, as WriteFile does.
func CopyFile(t TB, from, to string) {
	t.Helper()
	WriteFile(t, to, ReadFile(t, from))
}

// Mkdir creates the folder with the given path elements, and its parents, private to the user. It returns the path.
func Mkdir(t TB, elem ...string) string {
	t.Helper()
	dir := filepath.Join(elem...)
	must(t, os.MkdirAll(dir, 0o700))
	return dir
}

// Exists reports whether there is a file, folder or link at path. A link is not followed.
func Exists(t TB, path string) bool {
	t.Helper()
	_, err := os.Lstat(path)
	if os.IsNotExist(err) {
		return false
	}
	must(t, err)
	return true
}

// FileNames returns the paths of all files, folders and links below dir, relative to it and in the order of a walk.
func FileNames(t TB, dir string) (names []string) {
	t.Helper()
	walk(t, dir, func(name string, _ fs.DirEntry) { names = append(names, name) })
	return names
}

// FileTree returns the text of each regular file below dir, by its path relative to dir.
func FileTree(t TB, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	walk(t, dir, func(name string, entry fs.DirEntry) {
		if entry.Type().IsRegular() {
			tree[name] = ReadFile(t, filepath.Join(dir, name))
		}
	})
	return tree
}

func walk(t TB, dir string, visit func(name string, entry fs.DirEntry)) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err == nil {
			visit(name, entry)
		}
		return err
	}))
}

func must(t TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
