package fsutil

import (
	"os"
	"path/filepath"
	"strings"
)

// What a relative path means depends on where a user wrote it: in a flag it is relative to the current folder, and in a
// file to that file's base, such as the home. SamePath compares two paths.
//
// Earlier releases found some paths elsewhere. What they found is still used while it exists, so that an upgrade never
// moves a member to other data or another program.

// Abs makes a flag's path absolute. Unlike filepath.Abs, it agrees with the shell's programs about ".." in a folder
// that was entered through a symbolic link.
func Abs(path string) (string, error) {
	byName, err := filepath.Abs(path)
	if err != nil || !strings.Contains(path, "..") {
		return byName, err
	}
	current, err := filepath.Abs(".")
	if err != nil {
		return byName, nil //nolint:nilerr // byName did not need the current folder
	}
	meant := Under(current, path)
	onlyByName := IsPresent(byName) && IsMissing(meant)
	if onlyByName || SamePath(byName, meant) {
		return byName, nil
	}
	return meant, nil
}

// FoundPath is where a path from a file leads.
type FoundPath struct {
	Path  string // the one to use
	Meant string // what the rule gives, if Path is an earlier release's instead; otherwise ""
}

// PathInFile resolves a path against base. An empty or absolute path stays as it is.
func PathInFile(base, path string) FoundPath {
	if path == "" || filepath.IsAbs(path) {
		return FoundPath{Path: path}
	}
	meant := Under(base, path)
	byName := filepath.Join(base, path) // differs if ".." leaves a link
	switch {
	case SamePath(byName, meant):
		return FoundPath{Path: byName}
	case IsPresent(byName):
		return FoundPath{Path: byName, Meant: meant}
	}
	return FoundPath{Path: meant}
}

// PathInFileOrHere is PathInFile for a path that earlier releases looked for in the current folder. It stays as it is
// written if inUse is true of it.
func PathInFileOrHere(base, path string, inUse func(path string) bool) FoundPath {
	if path == "" || filepath.IsAbs(path) {
		return FoundPath{Path: path}
	}
	meant := Under(base, path)
	if inUse(path) && !SamePath(path, meant) {
		return FoundPath{Path: path, Meant: meant}
	}
	return FoundPath{Path: meant}
}

// ProgramPath is PathInFileOrHere for a program. A bare name stays as it is, to be looked up in PATH.
func ProgramPath(base, path string) FoundPath {
	if !strings.Contains(path, "/") {
		return FoundPath{Path: path}
	}
	return PathInFileOrHere(base, path, isProgram)
}

// isProgram reports whether a path is an executable file. On error it returns false, since that file could not be run
// either.
func isProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0
}

// Inside returns path relative to dir, and whether it is dir or lies below it. Two absolute paths may reach dir through
// different links. A link below dir counts as inside, wherever it leads.
func Inside(dir, path string) (name string, inside bool) {
	name, inside = below(dir, path)
	if inside || !filepath.IsAbs(dir) || !filepath.IsAbs(path) {
		return name, inside
	}
	target := Resolve(dir)
	rest := ""
	for parent := Under("", path); parent != "/"; parent = filepath.Dir(parent) {
		if start, ok := below(target, Resolve(parent)); ok {
			name = filepath.Join(start, rest) // the outermost parent wins, so that no link below dir is followed
			inside = true
		}
		rest = filepath.Join(filepath.Base(parent), rest)
	}
	return name, inside
}

// InsideByLinks is Inside without the name.
func InsideByLinks(dir, path string) bool {
	_, inside := Inside(dir, path)
	return inside
}

// InsideByLinksOfDir is like InsideByLinks, but follows only the links of dir. It never touches path, so that a manager
// can ask about a network share that hangs.
func InsideByLinksOfDir(dir, path string) bool {
	return InsideByName(dir, path) || InsideByName(Resolve(dir), path)
}

func below(dir, path string) (string, bool) {
	name, err := filepath.Rel(dir, path)
	return name, err == nil && filepath.IsLocal(name)
}
