// Package instance names the units, users and homes of the managers on one host. The default instance is
// roundtable.service; each additional one is roundtable@NAME.service and belongs to another cluster. The names must
// match deploy/systemd.
package instance

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"roundtable/internal/hint"
)

// The folders that the Debian package installs.
const (
	DefaultHome    = "/var/lib/roundtable"
	HomesDir       = "/var/lib/roundtable-instances" // holds the homes of the named instances
	EnvironmentDir = "/etc/roundtable/instances"     // holds their environment files
)

// Name identifies an instance.
type Name string

// Default is the instance used when a command names none.
const Default Name = ""

// validName keeps the user name within systemd's 31 characters.
var validName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,19}$`)

// Parse validates a name. "default" stands for Default.
func Parse(text string) (Name, error) {
	switch {
	case text == Default.String():
		return Default, nil
	case !validName.MatchString(text):
		return "", hint.With(fmt.Errorf("%q is not a valid instance name", text),
			"use up to 20 lowercase letters, digits and dashes, and begin with a letter")
	}
	return Name(text), nil
}

// Of returns the instance that a home belongs to. For a home outside HomesDir, that is Default.
func Of(home string) Name {
	if name, err := Parse(filepath.Base(home)); err == nil && filepath.Dir(home) == HomesDir {
		return name
	}
	return Default
}

// String returns the name as Parse accepts it.
func (n Name) String() string { return cmp.Or(string(n), "default") }

// Service returns the short name of the unit, as people type it.
func (n Name) Service() string {
	if n == Default {
		return "roundtable"
	}
	return "roundtable@" + string(n)
}

// Unit returns the full name of the unit.
func (n Name) Unit() string { return n.Service() + ".service" }

// User returns the unit's user and group. attach replaces them with those of nodeos.
func (n Name) User() string {
	if n == Default {
		return "roundtable"
	}
	return "roundtable-" + string(n)
}

// Home returns the home in the packaged unit.
func (n Name) Home() string {
	if n == Default {
		return DefaultHome
	}
	return filepath.Join(HomesDir, string(n))
}

// Flag returns the flag that selects a home, with a leading space.
func Flag(home string) string {
	switch name := Of(home); {
	case name != Default:
		return " --instance " + string(name)
	case home != DefaultHome:
		return " --home " + hint.Quote(home)
	}
	return ""
}

// InUse reports whether a folder is a manager's home. If the folder cannot be inspected, it returns true. On error,
// therefore, nobody takes the folder for a free one.
func InUse(home string) bool {
	_, err := os.Stat(filepath.Join(home, "config.toml"))
	return !errors.Is(err, fs.ErrNotExist)
}

// Installed is an instance whose home is in use.
type Installed struct {
	Name Name
	Home string
}

// listNames returns Default, even with an error, and the names that have a folder in HomesDir.
func listNames(root string) ([]Name, error) {
	names := []Name{Default}
	entries, err := os.ReadDir(filepath.Join(root, HomesDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return names, fmt.Errorf("list the instances: %w", err)
	}
	for _, e := range entries {
		if name := Of(filepath.Join(HomesDir, e.Name())); name != Default {
			names = append(names, name)
		}
	}
	return names, nil
}

// List returns the instances of the file system at root, the default one first.
func List(root string) ([]Installed, error) {
	names, err := listNames(root)
	if err != nil {
		return nil, err
	}
	var all []Installed
	for _, name := range names {
		if home := filepath.Join(root, name.ConfiguredHome(filepath.Join(root, "etc"))); InUse(home) {
			all = append(all, Installed{name, home})
		}
	}
	return all, nil
}
