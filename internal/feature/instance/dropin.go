package instance

import (
	"os"
	"path/filepath"
	"regexp"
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
	dropIns, _ := filepath.Glob(filepath.Join(etc, n.DropInDir(), "*.conf")) // sorted, as systemd applies them
	home := n.Home()
	for _, file := range append([]string{filepath.Join(etc, "systemd/system", n.Unit())}, dropIns...) {
		text, _ := os.ReadFile(file) // there may be none
		for _, match := range homeArgument.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\\\n", " "), -1) {
			home = n.Expand(unescape.Replace(match[1] + match[2] + match[3]))
		}
	}
	return home
}

// Expand replaces the specifiers %i and %% in a value of the unit.
func (n Name) Expand(value string) string {
	return strings.NewReplacer("%%", "%", "%i", string(n)).Replace(value)
}
