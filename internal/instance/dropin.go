package instance

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// DropInDir returns the unit's drop-in folder, relative to /etc.
func (n Name) DropInDir() string { return "systemd/system/" + n.Unit() + ".d" }

var (
	homeArgument = regexp.MustCompile(`(?m)^\s*ExecStart\s*=.*\s--home[ =]+(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|(\S+))`)
	unescape     = strings.NewReplacer(`\"`, `"`, `\\`, `\`, "$$", "$")
)

// ConfiguredHome returns the home that the unit uses: Home, unless attach or systemctl edit has overridden it under the
// directory etc. It reads the files, so it also sees changes that systemd has not loaded yet.
func (n Name) ConfiguredHome(etc string) string {
	home := n.Home()
	for _, file := range n.unitFiles(filepath.Join(etc, "systemd/system")) {
		text, _ := os.ReadFile(file) // there may be none
		for _, match := range homeArgument.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\\\n", " "), -1) {
			home = n.Expand(unescape.Replace(match[1] + match[2] + match[3]))
		}
	}
	return home
}

// unitFiles returns the files in dir that define the unit, in the order in which systemd applies them. An instance
// also has those of its template, unless it has its own file of that name.
func (n Name) unitFiles(dir string) []string {
	units := []string{n.Unit()}
	if n != Default {
		units = []string{Default.Service() + "@.service", n.Unit()}
	}
	var definition []string
	dropIns := map[string]string{} // by file name
	for _, unit := range units {
		path := filepath.Join(dir, unit)
		if _, err := os.Stat(path); err == nil {
			definition = []string{path}
		}
		files, _ := filepath.Glob(filepath.Join(path+".d", "*.conf")) // the pattern is valid
		for _, file := range files {
			dropIns[filepath.Base(file)] = file
		}
	}
	for _, name := range slices.Sorted(maps.Keys(dropIns)) {
		definition = append(definition, dropIns[name])
	}
	return definition
}

// Expand replaces the specifiers %i and %% in a value of the unit.
func (n Name) Expand(value string) string {
	return strings.NewReplacer("%%", "%", "%i", string(n)).Replace(value)
}
