package versions

import (
	"path"
	"slices"
	"strings"
)

// versionFolder returns the folder whose run.toml describes the version, or "" if the archive has no such file. That is
// the archive's root, its only top-level folder with a run.toml, or else the nearest such folder above the binary.
// Whatever lies beside that folder, such as a README or a Mac's attributes, is not part of the version. So a run.toml
// in a folder beside the binary is only an example.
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
		len(all), want, strings.Join(all[:min(len(all), 10)], ", "))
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
	return strings.Join(list[:min(len(list), 10)], ", ")
}
