package config

import (
	"os"
	"path/filepath"
	"slices"

	"roundtable/internal/fsutil"
)

// strayPath is a relative path that stays where an earlier release found it.
type strayPath struct {
	key string // "" for an entry of a table
	fsutil.FoundPath
}

// fillHome makes manager.home absolute. In the file it is relative to the file's folder; in a variable or a flag, to
// the current one.
func (c *Config) fillHome() {
	home := &c.Manager.Home
	switch {
	case c.file == "":
	case *home == "":
		*home = filepath.Dir(c.file)
	case c.origin["manager.home"] == c.file:
		c.setPath(home, fsutil.PathInFileOrHere(filepath.Dir(c.file), *home, hasRunManager))
	}
	if *home == "" {
		return
	}
	if abs, err := fsutil.Abs(*home); err == nil {
		*home = abs
	}
}

// hasRunManager reports whether a manager has used a folder as its home. On error it returns false, since no manager
// could use that folder now.
func hasRunManager(dir string) bool {
	return slices.ContainsFunc([]string{"raft", "manager.lock"}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// resolve makes a setting's path absolute. If it is empty, it gets the default path in the home, if there is one.
func (c *Config) resolve(setting *string, defaultPath ...string) {
	if *setting == "" {
		*setting = filepath.Join(defaultPath...)
	}
	c.setPath(setting, fsutil.PathInFile(c.Manager.Home, *setting))
}

func (c *Config) setPath(setting *string, found fsutil.FoundPath) {
	*setting = found.Path
	if found.Meant == "" {
		return
	}
	stray := strayPath{FoundPath: found}
	for _, f := range c.fields() {
		if f.value.Addr().Interface() == any(setting) {
			stray.key = f.key
		}
	}
	if !slices.Contains(c.strays, stray) {
		c.strays = append(c.strays, stray)
	}
}
