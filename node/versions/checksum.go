package versions

import (
	"bufio"
	"path"
	"regexp"
	"strings"

	"roundtable/textfile"
)

var (
	sumRE  = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)
	lineRE = regexp.MustCompile(`^\\?([0-9a-fA-F]{64})(?:[ \t]+\*?(.*))?$`) // sha256sum's format
	bsdRE  = regexp.MustCompile(`^SHA256 \((.*)\) = ([0-9a-fA-F]{64})$`)
)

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

// findSum finds a file's SHA-256 in a checksum file, which has sha256sum lines ("HEX  name"), BSD lines
// ("SHA256 (name) = HEX") or a single HEX. It returns "" if the checksum is missing or ambiguous.
func findSum(text, name string) string {
	var found []string
	lines := 0
	bareSum := ""
	scan := bufio.NewScanner(textfile.NewReader(strings.NewReader(text)))
	for scan.Scan() {
		line := textfile.CleanValue(scan.Text())
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		lines++
		var sum, fileName string
		if m := bsdRE.FindStringSubmatch(line); m != nil {
			sum = m[2]
			fileName = m[1]
		} else if m := lineRE.FindStringSubmatch(line); m != nil {
			sum = m[1]
			fileName = m[2]
		} else {
			continue
		}
		sum = strings.ToLower(sum)
		if fileName == "" {
			bareSum = sum
		} else if path.Base(fileName) == name {
			found = append(found, sum)
		}
	}
	if len(found) == 0 && lines == 1 {
		return bareSum
	}
	for _, f := range found {
		if f != found[0] {
			return ""
		}
	}
	if len(found) == 0 {
		return ""
	}
	return found[0]
}
