package backfill

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/lib/hint"
)

// sha256Line matches a line that sha256sum prints. The * marks its binary mode.
var sha256Line = regexp.MustCompile(`^([0-9a-fA-F]{64})\s+\*?(.+)$`)

// AddChecksums gives each range the checksum that the output of sha256sum has for its path or URL, or else for its file
// name. A range whose file is not listed gets none.
func AddChecksums(plan []Range, list string) error {
	byPath := map[string][]string{}
	byName := map[string][]string{}
	for line := range strings.Lines(list) {
		if m := sha256Line.FindStringSubmatch(strings.TrimSpace(line)); m != nil {
			sum := strings.ToLower(m[1])
			byPath[m[2]] = append(byPath[m[2]], sum)
			byName[path.Base(m[2])] = append(byName[path.Base(m[2])], sum)
		}
	}
	if len(byPath) == 0 {
		return hint.New("the list of checksums has no SHA-256", "write it as sha256sum does: CHECKSUM  FILE")
	}
	for i, r := range plan {
		file := cmp.Or(r.Genesis, r.Snapshot)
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
