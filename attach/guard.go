package attach

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"roundtable/durable"
	"roundtable/node/options"
	"roundtable/textfile"
)

// aside is the name of the old config.ini while the node is attached.
func aside(config string) string { return config + ".before-roundtable" }

const guard = `# The data of this node belongs to the Roundtable manager in HOME.
# Its own configuration is in ASIDE. "roundtable detach" puts it back.
# nodeos refuses this file: a second node with the same key would sign the same slots, and destroy the data.
managed-by-roundtable = HOME
`

// setAside replaces the old config.ini by one that nodeos refuses.
func (r *Record) setAside() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		if guarded, _ := r.guarded(); guarded {
			return r.writeGuard() // it names the home, which may have moved
		}
		// A second name leaves no moment without a config.ini, in which nodeos would start with its defaults.
		if err := os.Link(r.Config, aside(r.Config)); err != nil && !errors.Is(err, fs.ErrExist) {
			if err := os.Rename(r.Config, aside(r.Config)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return r.writeGuard()
	})
}

func (r *Record) writeGuard() error {
	text := strings.NewReplacer("HOME", r.Home, "ASIDE", aside(r.Config)).Replace(guard)
	return durable.Write(r.Config, []byte(text))
}

// guarded reports whether config.ini still is one that nodeos refuses.
func (r *Record) guarded() (bool, error) {
	if r.Config == "" {
		return true, nil
	}
	text, err := os.ReadFile(r.Config)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return strings.Contains(string(text), "\nmanaged-by-roundtable = "), err
}

// putBack puts the old config.ini back: the same file, with its owner, mode and time.
// One line is added if the node was paused: otherwise it would produce as soon as it started.
func (r *Record) putBack() error {
	if r.Config == "" {
		return nil
	}
	return asOwner(filepath.Dir(r.Config), func() error {
		if _, err := os.Lstat(aside(r.Config)); errors.Is(err, fs.ErrNotExist) {
			if guarded, _ := r.guarded(); guarded {
				return &Problem{aside(r.Config) + " is missing", "put the old node's configuration there"}
			}
			return nil // it is back
		}
		if r.Paused {
			if err := pause(aside(r.Config)); err != nil {
				return err
			}
		}
		if err := os.Rename(aside(r.Config), r.Config); err != nil {
			return err
		}
		_ = os.Remove(aside(r.Config)) // a rename between two names of one file keeps both
		return durable.Sync(filepath.Dir(r.Config))
	})
}

// pause lets a node start without producing.
func pause(config string) error {
	text, err := textfile.Read(config)
	if err != nil {
		return err
	}
	const key = "pause-on-startup"
	var lines []string
	for line := range strings.Lines(string(text)) {
		if one, err := options.Parse(line); err != nil || len(one) == 0 || one[0].Key != key {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	lines = append(lines, key+" = true # it was paused when roundtable took it over", "")
	return os.WriteFile(config, []byte(strings.Join(lines, "\n")), 0) // the file keeps its mode and its owner
}
