package setup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/fsutil"
	"roundtable/internal/redact"
)

// StartOptions holds the init flags that let a member start without editing its config.toml.
type StartOptions struct {
	Template   string
	Snapshot   string
	Peers      []string
	NoFailover bool
}

// SnapshotHint is the hint for a snapshot path that does not exist.
const SnapshotHint = "check the path, and that this user can reach it; a URL must start with https://"

// checkStart validates the StartOptions and makes their paths absolute.
func (opts *Options) checkStart() error {
	s := &opts.Start
	forNode := s.Template != "" || s.Snapshot != "" || len(s.Peers) > 0
	switch {
	case opts.Dir != "" && (forNode || s.NoFailover):
		return exit.Usagef("set them in each home's config.toml",
			"--config-template, --snapshot, --peers and --nofailover are for one member, not for --dir")
	case opts.Witness && forNode:
		return exit.Usagef("omit --config-template, --snapshot and --peers", "a witness has no node")
	case s.NoFailover && (opts.Witness || opts.Reader):
		return exit.Usagef("omit --nofailover", "a witness or a reader never produces")
	}
	if err := resolveFile("--config-template", &s.Template); err != nil {
		return err
	}
	if strings.Contains(s.Snapshot, "://") { // validated with the rest of the configuration
		return nil
	}
	if err := redact.CheckPath(s.Snapshot); err != nil && s.Snapshot != "" {
		return exit.Usagef(SnapshotHint, "--snapshot: %v", err)
	}
	return resolveFile("--snapshot", &s.Snapshot)
}

// resolveFile checks that the path in a flag, if given, is a readable file, and makes it absolute.
func resolveFile(flag string, path *string) (err error) {
	if *path == "" {
		return nil
	}
	if *path, err = fsutil.Abs(*path); err != nil {
		return err
	}
	const hint = "check the path; without --start, the manager's user must be able to read it there"
	if info, err := os.Stat(*path); err == nil && !info.Mode().IsRegular() {
		return exit.Usagef(hint, "%s: %s is not a file", flag, *path)
	}
	f, err := os.Open(*path)
	if err != nil {
		return exit.Usagef(hint, "%s: cannot read %s: %v", flag, *path, errors.Unwrap(err))
	}
	return f.Close()
}

// useHomeFiles defaults the template and snapshot options to the home's own files, if they exist.
func (opts *Options) useHomeFiles() {
	if opts.Home == "" || opts.Witness {
		return
	}
	for name, option := range map[string]*string{TemplateFile: &opts.Start.Template, SnapshotFile: &opts.Start.Snapshot} {
		path, _ := fsutil.Abs(filepath.Join(opts.Home, name)) // on error the path is "", and Stat fails
		if _, err := os.Stat(path); err == nil && *option == "" {
			*option = path
		}
	}
}
