package versions

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/textutil"
)

var sumRE = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)

// parseSum parses a requested SHA-256: 64 hex digits, optionally after "sha256:". An empty string is returned as is.
func parseSum(s string) (string, error) {
	sum := strings.TrimPrefix(strings.TrimSpace(s), "sha256:")
	if sum == "" {
		return "", nil
	}
	if !sumRE.MatchString(sum) {
		return "", problem(ErrChecksum, "expected 64 hex digits: sha256sum FILE", "%.80q is not a SHA-256", s)
	}
	return strings.ToLower(sum), nil
}

// findSum finds a file's SHA-256 in a checksum file. A checksum without a name counts only if it is the only one. It
// returns "" if the checksum is missing or ambiguous.
func findSum(text, name string) string {
	entries := textutil.ParseChecksums(text)
	if len(entries) == 1 && entries[0].File == "" {
		return entries[0].Sum
	}
	var sums []string
	for _, entry := range entries {
		if path.Base(entry.File) == name {
			sums = append(sums, entry.Sum)
		}
	}
	if sums = slices.Compact(sums); len(sums) != 1 {
		return ""
	}
	return sums[0]
}
