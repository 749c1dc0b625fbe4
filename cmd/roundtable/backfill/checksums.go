package backfill

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"

	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
)

// AddChecksums gives each range the checksum that the output of sha256sum has for its path or URL, or else for its file
// name. A range whose file is not listed gets none.
func AddChecksums(plan []Range, list string) error {
	byPath := map[string][]string{}
	byName := map[string][]string{}
	for _, entry := range textutil.ParseChecksums(string(textfile.Tidy([]byte(list)))) {
		if entry.File == "" {
			continue
		}
		name := path.Base(entry.File)
		byPath[entry.File] = append(byPath[entry.File], entry.Sum)
		byName[name] = append(byName[name], entry.Sum)
	}
	if len(byPath) == 0 {
		return hint.With(textfile.Explain(errors.New("the list of checksums has no SHA-256"), list),
			"write it as sha256sum does: CHECKSUM  FILE")
	}
	for i, r := range plan {
		file := textfile.Clean(cmp.Or(r.Genesis, r.Snapshot)) // as the names in the list
		sums := byPath[file]
		if sums == nil {
			sums = byName[fileName(file)]
		}
		sums = slices.Compact(slices.Clone(sums))
		if len(sums) > 1 {
			return hint.With(fmt.Errorf("the file of range %d has several checksums", i),
				"list it once, with its whole path or URL")
		}
		if len(sums) == 1 {
			plan[i].SHA256 = sums[0]
		} else if err := checkDashes(byName, fileName(file)); err != nil {
			return fmt.Errorf("the name of range %d's file in the list of checksums: %w", i, err)
		}
	}
	return nil
}

// CheckSources returns an error if a range would refuse to fetch its snapshot or genesis. It opens nothing.
func CheckSources(plan []Range) error {
	for i, r := range plan {
		if _, err := r.parseSource(); err != nil {
			return fmt.Errorf("the file of range %d: %w", i, err)
		}
	}
	return nil
}

var anyDashes = regexp.MustCompile(`\p{Pd}+`)

// checkDashes names a typographic dash because of which a file was not found in the list, and would not be verified.
func checkDashes(byName map[string][]string, file string) error {
	for name := range byName {
		if anyDashes.ReplaceAllString(name, "-") == anyDashes.ReplaceAllString(file, "-") {
			return textfile.CheckPasted(name)
		}
	}
	return nil
}
