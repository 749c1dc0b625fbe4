package transfer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cluster/sharedconf"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
)

// Export returns the shared settings of a home and their files, encrypted for the cluster's members. It omits disabled
// features, so that copying in the wrong direction turns nothing off. If groups of settings are named, it exports only
// those.
func Export(c *config.Config, groups ...string) ([]byte, error) {
	b, err := collect(c, groups, func(problem error) error { return problem })
	if err != nil {
		return nil, err
	}
	if len(b.Settings)+len(b.Jobs) == 0 && b.Partial {
		return nil, hint.With(fmt.Errorf("%s has no settings to share in %s", c.Manager.ID, strings.Join(groups, ", ")),
			"export on the host where you have set those up")
	} else if len(b.Settings)+len(b.Jobs) == 0 {
		return nil, hint.With(fmt.Errorf("%s has no settings to share", c.Manager.ID),
			"export on the host where you have set up notifications, backups or jobs")
	}
	return b.seal(c)
}

// collect reads the named groups of shared settings, or all of them. It leaves out an unusable file if onProblem
// returns nil for it.
func collect(c *config.Config, groups []string, onProblem func(error) error) (*bundle, error) {
	text, err := textfile.Read(c.File())
	if err != nil {
		return nil, err
	}
	written, err := parseAsWritten(c.File(), text)
	if err != nil {
		return nil, err
	}
	e := exporter{config: c, hostKeys: readHostKeys(c), onProblem: onProblem}
	b := &bundle{Member: c.Manager.ID, Repositories: c.Backup.Writable(), Partial: len(groups) > 0}
	if slices.Contains(groups, sharedconf.Repositories.Group()) { // a repository is useless without its credentials
		groups = append(slices.Clone(groups), sharedconf.Credentials.Group())
	}
	wanted := func(t sharedconf.Topic) bool {
		return config.SharesTopic(c, t) && (!b.Partial || slices.Contains(groups, t.Group()))
	}
	for _, f := range config.SharedFields(c) {
		if !f.Shared || !wanted(f.Topic) || !config.TopicEnabled(c, f.Topic) {
			continue
		}
		s := setting{Key: f.Key, Value: literal(written[f.Key])}
		if err := e.addFiles(&s, f); err != nil {
			if err := onProblem(fmt.Errorf("%s: %w", f.Key, err)); err != nil {
				return nil, err
			}
			s = setting{Key: s.Key, Value: s.Value}
		}
		b.Settings = append(b.Settings, s)
	}
	if wanted(sharedconf.JobFiles) {
		if b.Jobs, err = e.jobFiles(); err != nil {
			return nil, hint.With(fmt.Errorf("jobs: %w", err), "use --only to export other groups without the jobs")
		}
	}
	return b, nil
}

type exporter struct {
	config    *config.Config
	hostKeys  hostKeys
	size      int64 // total bytes so far
	onProblem func(error) error
}

// addFiles adds the files that a setting refers to. A secret stored outside the home is exported under a path inside
// it. A program outside the home is skipped: each host must install it.
func (e *exporter) addFiles(s *setting, f config.SharedField) error {
	if f.File() == "" {
		return nil
	}
	if err := redact.CheckPath(f.File()); err != nil {
		return hint.With(err, "see: roundtable config check")
	}
	name, inHome := fsutil.Inside(e.config.Manager.Home, f.File())
	if !inHome && f.IsProgram() {
		return nil
	} else if !inHome {
		name = importedName(f.Key)
	}
	content, err := e.read(f.File(), name)
	s.File = &content
	if err != nil || f.Topic != sharedconf.Credentials {
		return err
	}
	for _, path := range filesReferencedBy(f.File()) {
		named, err := e.readIfInHome(path)
		if err != nil {
			return err
		}
		s.Named = append(s.Named, named)
	}
	return nil
}

// importedName returns the fallback path for a setting's file.
func importedName(key string) string { return filepath.Join("imported", key) }

func (e *exporter) jobFiles() ([]file, error) {
	paths, err := sharedJobFiles(e.config)
	if err != nil && e.onProblem(err) != nil {
		return nil, err
	}
	var files []file
	for _, path := range paths {
		var f file
		if name, inFolder := fsutil.Inside(e.config.Jobs.Dir, path); inFolder {
			f, err = e.read(path, name)
		} else {
			f, err = e.readIfInHome(path)
		}
		if err == nil {
			files = append(files, f)
		} else if e.onProblem(err) != nil {
			return nil, err
		}
	}
	return files, nil
}

// readIfInHome reads a file that another file references by absolute path. If it is outside the home, only its
// path is exported.
func (e *exporter) readIfInHome(path string) (file, error) {
	if _, inHome := fsutil.Inside(e.config.Manager.Home, path); !inHome {
		return file{Path: path}, nil
	}
	return e.read(path, path)
}

func (e *exporter) read(path, name string) (file, error) {
	info, err := os.Stat(path)
	if err != nil {
		return file{}, hint.With(fmt.Errorf("a file cannot be read: %w", errors.Unwrap(err)), "see: roundtable doctor")
	}
	if !info.Mode().IsRegular() {
		return file{}, fmt.Errorf("%s is not a regular file", path)
	}
	if e.size+info.Size() > maxContent {
		return file{}, hint.With(fmt.Errorf("with %s, the files exceed %d MiB", path, maxContent>>20),
			"install large programs outside the home, on each host")
	}
	e.size += info.Size()
	content, err := os.ReadFile(path)
	if err != nil {
		return file{}, hint.With(err, "the home's owner must be able to read it; install it with: roundtable home put")
	}
	if description := e.hostKeys.find(content); description != "" {
		return file{}, hint.With(fmt.Errorf("%s contains %s, which is never exported", path, description),
			"move that file aside, and give each permission a key of its own")
	}
	return file{Path: name, Content: content, Executable: info.Mode()&0o100 != 0, Modified: info.ModTime()}, nil
}
