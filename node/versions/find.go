package versions

import (
	"path"
	"slices"
	"strings"
)

// versionFolder returns the archive's top-level folder if it is the only top-level entry and contains a run.toml.
func (t *tree) versionFolder() string {
	var top string
	for name := range t.seen {
		first, _, _ := strings.Cut(name, "/")
		if first == "." {
			continue
		}
		if top != "" && top != first {
			return ""
		}
		top = first
	}
	if t.seen[top+"/"+runName] != entryFile {
		return ""
	}
	return top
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
