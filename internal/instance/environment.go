package instance

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/textfile"
)

// EnvironmentFile returns the path of the service's systemd environment file.
func (n Name) EnvironmentFile() string {
	if n == Default {
		return "/etc/roundtable/environment"
	}
	return filepath.Join(EnvironmentDir, string(n)+".env")
}

// ErrIgnoredLine means that systemd ignores a line of an environment file, such as an export. The others are valid.
var ErrIgnoredLine = errors.New("systemd ignores a line")

// Environment returns the NAME=value pairs from the environment file of a home's service, or none if no service uses
// that home. root is the file system's root.
func Environment(root, home string) ([]string, error) {
	home = ServiceHome(root, home)
	listed, _ := listNames(root) // if they cannot be listed, the home's path still names one
	names := append([]Name{Of(filepath.Join("/", strings.TrimPrefix(home, root)))}, listed...)
	i := slices.IndexFunc(names, func(n Name) bool {
		return filepath.Join(root, n.ConfiguredHome(filepath.Join(root, "etc"))) == home
	})
	if i < 0 {
		return nil, nil
	}
	name := names[i]
	text, err := textfile.Read(filepath.Join(root, name.EnvironmentFile()))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if ignored := checkIgnoredLines(string(text)); ignored != nil {
		err = fmt.Errorf("%s: %w", name.EnvironmentFile(), ignored)
	}
	return parseEnvironment(string(text)), err
}

// checkIgnoredLines reports the first line that looks like an assignment, but that systemd does not take for one.
func checkIgnoredLines(text string) error {
	if exportLine.MatchString(text) {
		return fmt.Errorf(`%w that begins with "export"`, ErrIgnoredLine)
	}
	for line := range strings.Lines(text) {
		if !assignment.MatchString(line) && assignment.MatchString(textfile.Clean(line)) {
			return textfile.Explain(ErrIgnoredLine, line)
		}
		if err := textfile.CheckComment(line); err != nil && strings.HasPrefix(strings.TrimSpace(line), "#") {
			return fmt.Errorf("%w: %w", ErrIgnoredLine, err)
		}
	}
	return nil
}

// The syntax of systemd.exec(5). A value consists of quoted parts followed by unquoted text, in which quotes are
// literal.
const quotedPart = `'[^']*'|"(?:[^"\\]|\\.)*"`

var (
	assignment = regexp.MustCompile(`(?ms)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*((?:(?:` + quotedPart + `)[ \t]*)*)` +
		`((?:[ \t]*(?:[^\\\n \t]|\\.))*)`)
	exportLine      = regexp.MustCompile(`(?m)^[ \t]*export[ \t]+\w+=`)
	quotedParts     = regexp.MustCompile(`(?s)` + quotedPart)
	escapeInQuotes  = regexp.MustCompile("\\\\(?:([\"\\\\`$])|\n)")
	escapeElsewhere = regexp.MustCompile(`\\(?:(.)|\n)`)
)

func parseEnvironment(text string) (pairs []string) {
	for _, m := range assignment.FindAllStringSubmatch(strings.ReplaceAll(text, "\r\n", "\n"), -1) {
		pair := m[1] + "="
		for _, part := range quotedParts.FindAllString(m[2], -1) {
			if inner := part[1 : len(part)-1]; part[0] == '"' {
				pair += escapeInQuotes.ReplaceAllString(inner, "$1")
			} else {
				pair += inner
			}
		}
		pairs = append(pairs, pair+escapeElsewhere.ReplaceAllString(m[3], "$1"))
	}
	return pairs
}
