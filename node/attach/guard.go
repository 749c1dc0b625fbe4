package attach

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/internal/durable"
	"roundtable/internal/textfile"
)

// savedConfigPath returns where the old config.ini is kept while attached.
func savedConfigPath(config string) string { return config + ".before-roundtable" }

const guardText = `# The data of this node belongs to the Roundtable manager in HOME.
# Its own configuration is in ASIDE. "roundtable detach" puts it back.
# nodeos refuses this file: a second node with the same key would sign the same slots, and destroy the data.
managed-by-roundtable = HOME
`

// guardMark precedes the home's path in a guard file.
const guardMark = "\nmanaged-by-roundtable = "

// installGuard replaces the old config.ini with a guard file, which nodeos rejects.
func (r *Record) installGuard() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		if guarded, _ := r.hasGuardFile(); guarded {
			return r.writeGuard() // the guard file contains the home's path, which may have changed
		}
		if err := r.keepRewrittenConfig(); err != nil {
			return err
		}
		// Link instead of renaming, because if config.ini were briefly missing, nodeos would start with its defaults.
		if err := os.Link(r.Config, savedConfigPath(r.Config)); err != nil && !errors.Is(err, fs.ErrExist) {
			if err := os.Rename(r.Config, savedConfigPath(r.Config)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return r.writeGuard()
	})
}

func (r *Record) writeGuard() error {
	text := strings.NewReplacer("HOME", r.Home, "ASIDE", savedConfigPath(r.Config)).Replace(guardText)
	return durable.Write(r.Config, []byte(text))
}

func (r *Record) hasGuardFile() (bool, error) {
	if r.Config == "" {
		return true, nil
	}
	text, err := textfile.ReadBytes(r.Config)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return strings.Contains(string(text), guardMark), err
}

// oldConfigPath returns the file that the old node would start with.
func (r *Record) oldConfigPath() string {
	if _, err := os.Lstat(savedConfigPath(r.Config)); errors.Is(err, fs.ErrNotExist) {
		return r.Config
	}
	return savedConfigPath(r.Config)
}

func (r *Record) missingConfigError() error {
	return &Problem{savedConfigPath(r.Config) + " is missing", "put the old node's configuration there"}
}

// configRewritten reports whether config.ini is neither the guard file nor the same as the file that was set aside. On
// error it returns true, so the file is kept.
func (r *Record) configRewritten() bool {
	current, err := textfile.ReadBytes(r.Config)
	if errors.Is(err, fs.ErrNotExist) || r.oldConfigPath() == r.Config || strings.Contains(string(current), guardMark) {
		return false
	}
	saved, savedErr := textfile.ReadBytes(savedConfigPath(r.Config))
	return err != nil || savedErr != nil || !bytes.Equal(current, saved)
}

// keepRewrittenConfig gives a rewritten config.ini a second name before it is replaced: it may be the only copy.
func (r *Record) keepRewrittenConfig() error {
	if !r.configRewritten() {
		return nil
	}
	kept := r.Config + ".rewritten-" + time.Now().UTC().Format("20060102-150405.000")
	if os.Link(r.Config, kept) == nil {
		return nil
	}
	return os.Rename(r.Config, kept) // another user's file cannot be linked
}

// checkConfigReplaceable tries the writes that installGuard and restoreConfig need, on temporary files.
func (r *Record) checkConfigReplaceable() error {
	dir := filepath.Dir(r.Config)
	err := asOwner(dir, func() error {
		if err := tryWriting(dir); err != nil || !r.Paused {
			return err
		}
		file, err := filepath.EvalSymlinks(r.oldConfigPath())
		if err != nil {
			return err
		}
		if _, err := textfile.Read(file); err != nil {
			return err
		}
		return tryWriting(filepath.Dir(file))
	})
	if err == nil {
		return nil
	}
	fix := "make " + dir + " writable, and config.ini readable, for the folder's owner"
	if errors.Is(err, durable.ErrForeign) {
		fix = "make the user who controls that path the owner of " + dir + " too, or move the folder to one that only root can change"
	}
	return &Problem{"cannot replace " + r.Config + ": " + err.Error(), fix}
}

func tryWriting(dir string) error {
	file := filepath.Join(dir, ".roundtable-trial")
	if err := durable.Write(file, []byte(guardText)); err != nil {
		return err
	}
	return os.Remove(file)
}

// restoreConfig restores the old config.ini, preserving its owner, mode and mtime. If the node was paused, it adds
// pause-on-startup; otherwise the node would produce as soon as it started.
func (r *Record) restoreConfig() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		file := r.oldConfigPath()
		if file == r.Config {
			guarded, err := r.hasGuardFile()
			if err != nil {
				return err
			}
			if _, err := os.Stat(file); guarded || errors.Is(err, fs.ErrNotExist) {
				return r.missingConfigError()
			}
		}
		if err := r.keepRewrittenConfig(); err != nil {
			return err
		}
		if r.Paused {
			if err := setPauseOnStartup(file); err != nil {
				return err
			}
		}
		if file == r.Config { // already restored
			return nil
		}
		if err := os.Rename(file, r.Config); err != nil {
			return err
		}
		_ = os.Remove(file) // rename does nothing if both names link to one file
		return durable.Sync(filepath.Dir(r.Config))
	})
}

func setPauseOnStartup(config string) error {
	text, err := textfile.Read(config)
	if err != nil {
		return err
	}
	if settings, err := nodeargs.ParseINI(string(text)); err == nil && startsPaused(settings) {
		return nil
	}
	const key = "pause-on-startup"
	var lines []string
	for line := range strings.Lines(string(text)) {
		if parsed, err := nodeargs.ParseINI(line); err != nil || len(parsed) == 0 || parsed[0].Key != key {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	lines = append(lines, key+" = true # it was paused when roundtable took it over", "")
	return replaceContent(config, []byte(strings.Join(lines, "\n")))
}

// replaceContent replaces a file, or a link's target, in one step, so that a full disk cannot truncate it. The file keeps
// its mode, and its owner and group as far as this user may set them.
func replaceContent(path string, text []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	next := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".next")
	if err := durable.Write(next, text); err != nil {
		return err
	}
	defer func() { _ = os.Remove(next) }() // gone after the rename
	uid, gid := ownerOf(info)
	if os.Chown(next, int(uid), int(gid)) != nil {
		_ = os.Chown(next, -1, int(gid))
	}
	if err := os.Chmod(next, info.Mode().Perm()); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return durable.Sync(filepath.Dir(path))
}
