package attach

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"roundtable/durable"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/lib/textlimit"
	"roundtable/textfile"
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
	text, err := textlimit.ReadFile(r.Config)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return strings.Contains(string(text), guardMark), err
}

// restoreConfig restores the old config.ini, preserving its owner, mode and mtime. If the node was paused, it adds
// pause-on-startup; otherwise the node would produce as soon as it started.
func (r *Record) restoreConfig() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		if _, err := os.Lstat(savedConfigPath(r.Config)); errors.Is(err, fs.ErrNotExist) {
			if guarded, _ := r.hasGuardFile(); guarded {
				return &Problem{savedConfigPath(r.Config) + " is missing", "put the old node's configuration there"}
			}
			return nil // already restored
		}
		if r.Paused {
			if err := setPauseOnStartup(savedConfigPath(r.Config)); err != nil {
				return err
			}
		}
		if err := os.Rename(savedConfigPath(r.Config), r.Config); err != nil {
			return err
		}
		_ = os.Remove(savedConfigPath(r.Config)) // rename does nothing if both names link to one file
		return durable.Sync(filepath.Dir(r.Config))
	})
}

func setPauseOnStartup(config string) error {
	text, err := textfile.Read(config)
	if err != nil {
		return err
	}
	const key = "pause-on-startup"
	var lines []string
	for line := range strings.Lines(string(text)) {
		if parsed, err := nodeargs.ParseINI(line); err != nil || len(parsed) == 0 || parsed[0].Key != key {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	lines = append(lines, key+" = true # it was paused when roundtable took it over", "")
	return os.WriteFile(config, []byte(strings.Join(lines, "\n")), 0) // the file keeps its mode and its owner
}
