package config

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/internal/security"
	"roundtable/internal/stuck"
	"roundtable/internal/textfile"
)

// checkAccess checks that other users cannot modify the files that determine what the manager executes. Anyone who can
// change config.toml can run any program as the manager's user.
func (c *Config) checkAccess(found *problems) {
	paths := [][2]string{{"", c.file}, {"manager.home", c.Manager.Home}}
	if c.HasNode() {
		if program, err := exec.LookPath(c.Node.Path); err == nil {
			paths = append(paths, [2]string{"node.path", program})
		}
		paths = append(paths, [2]string{"node.config_template", c.Node.ConfigTemplate}, [2]string{"upgrade.hook", c.Upgrade.Hook})
		for _, folder := range c.Upgrade.Folders {
			paths = append(paths, [2]string{"upgrade.folders", folder})
		}
	}
	c.checkNotWritable(found, paths...)
}

// checkNotWritable takes (key, path) pairs, and rejects each path that other users can modify. A shared parent folder
// is reported once.
func (c *Config) checkNotWritable(found *problems, paths ...[2]string) {
	reported := map[string]bool{}
	for _, p := range paths {
		for _, open := range c.writableByOthers(p[1]) {
			if !reported[open.Path] {
				reported[open.Path] = true
				found.add(c, p[0], open.Hint, "%v", open)
			}
		}
	}
}

// OpenVolume returns a warning if the home is a mounted volume that other local users can modify and only root can
// restrict. That is normal in containers, which have no other users, so it does not prevent startup.
func (c *Config) OpenVolume() error {
	for _, open := range security.OpenToWriters(c.Manager.Home) {
		if c.isTolerated(open) {
			return open
		}
	}
	return nil
}

const missingProgramHint = "give the path of a program, without arguments; wrap a command line in a script (chmod +x)"

// CheckProgram rejects a hook or other configured program that is missing or that other users can modify.
func (c *Config) CheckProgram(path string) error {
	if _, err := stuck.Stat(path); errors.Is(err, stuck.ErrNoAnswer) {
		return hint.With(fmt.Errorf("the program cannot be run: %w", err), stuck.Hint)
	}
	if err := redact.CheckPath(path); err != nil && filepath.IsAbs(path) {
		return hint.With(fmt.Errorf("the program cannot be run: %w", err), missingProgramHint)
	}
	for _, open := range c.writableByOthers(path) {
		return hint.With(open, open.Hint)
	}
	return nil
}

// writableByOthers lists the ways in which other users can modify a path's target. See OpenVolume for the exception.
func (c *Config) writableByOthers(path string) []*security.OpenError {
	if path == "" {
		return nil
	}
	return slices.DeleteFunc(security.OpenToWriters(path), c.isTolerated)
}

func (c *Config) isTolerated(o *security.OpenError) bool {
	return o.Volume && fsutil.SamePath(o.Path, c.Manager.Home)
}

// checkTemplate rejects a template that is too large, or that contains a private key and is readable by others.
func (c *Config) checkTemplate(found *problems) {
	const key = "node.config_template"
	text, err := textfile.Read(c.Node.ConfigTemplate)
	if errors.Is(err, textfile.ErrTooLarge) {
		message, fix := hint.Split(err)
		found.add(c, key, fix, "%s", message)
	}
	if err != nil || !bytes.Contains(text, []byte("=KEY:")) {
		return // an unreadable file is reported elsewhere
	}
	if open, ok := errors.AsType[*security.OpenError](security.ClosedToReaders(c.Node.ConfigTemplate)); ok {
		found.add(c, key, open.Hint, "%v, and it contains a private key", open)
	}
}
