package versions

import (
	"path"
	"slices"
	"strings"

	"roundtable/internal/inflate"
	"roundtable/internal/textutil"
)

// versionFolder returns the folder whose run.toml describes the version, or "" if the archive has no such file. That is
// the archive's root, its only top-level folder with a run.toml, or else the nearest such folder above the binary.
// Whatever lies beside that folder is not part of the version: see junkBeside. So a run.toml in a folder beside the
// binary is only an example.
func (t *tree) versionFolder(binaryName string) string {
	if t.seen[runName] != entryAbsent {
		return "."
	}
	var tops []string
	for _, f := range t.files {
		if top, rest, _ := strings.Cut(f, "/"); rest == runName {
			tops = append(tops, top)
		}
	}
	binary, err := t.binary(binaryName)
	if len(tops) == 1 {
		liesBeside := err == nil && !strings.HasPrefix(binary, tops[0]+"/")
		if !liesBeside {
			return tops[0]
		}
	}
	if err != nil {
		return ""
	}
	for dir := path.Dir(binary); dir != "."; dir = path.Dir(dir) {
		if t.seen[path.Join(dir, runName)] == entryFile {
			return dir
		}
	}
	return ""
}

// junkBeside lists the entries outside a version's folder, which are not installed. nodeos may need such a file, so
// anything but junk and links is an error.
func (t *tree) junkBeside(folder string) (names []string, err error) {
	for _, name := range slices.Concat(t.files, t.links) {
		switch {
		case folder == "." || strings.HasPrefix(name, folder+"/"):
		case inflate.IsJunk(name) || t.seen[name] == entrySymlink:
			names = append(names, name)
		default:
			return nil, problem(ErrArchive, "put the file into that folder, or run.toml at the top of the archive",
				"%.200q in the archive would not be installed: it is outside %.200q, which has the run.toml", name, folder)
		}
	}
	return names, nil
}

// binary finds nodeos among the files: by its path, or by its name in any folder.
func (t *tree) binary(want string) (string, error) {
	if strings.Contains(want, "/") {
		name, err := cleanName(want)
		if err == nil && t.seen[name] == entryFile {
			return name, nil
		}
		return "", problem(ErrNoBinary, "use the binary's name in the archive, which contains: "+t.sampleFiles(),
			"there is no %s in the archive", want)
	}
	var all, executable []string
	for _, f := range t.files {
		if path.Base(f) == want {
			all = append(all, f)
			if t.executable[f] {
				executable = append(executable, f)
			}
		}
	}
	if len(executable) > 0 {
		all = executable
	}
	switch len(all) {
	case 0:
		return "", problem(ErrNoBinary, "use the binary's name in the archive, which contains: "+t.sampleFiles(),
			"there is no %s in the archive", want)
	case 1:
		return all[0], nil
	}
	return "", problem(ErrNoBinary, "specify one of them by its path", "the archive has %d files called %s: %s",
		len(all), want, textutil.ShortList(all, 10))
}

// sampleFiles lists the archive's first files, executables first.
func (t *tree) sampleFiles() string {
	list := slices.Clone(t.files)
	slices.SortStableFunc(list, func(a, b string) int {
		switch {
		case t.executable[a] == t.executable[b]:
			return 0
		case t.executable[a]:
			return -1
		}
		return 1
	})
	return textutil.ShortList(list, 10)
}
