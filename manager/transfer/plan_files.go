package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/cluster/sharedconf"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
	"roundtable/node/gate"
)

// addFilesOf adds a setting's file, and the files it references, to the plan. It sets the value to the chosen path.
func (p *Plan) addFilesOf(s setting, current config.SharedField) error {
	for _, named := range s.Named {
		if err := p.addFixedFile(named); err != nil {
			return err
		}
	}
	f := *s.File
	home := p.config.Manager.Home
	old := config.SharedFieldsByKey(p.config)[s.Key].File()
	same := hasContent(old, f)
	if _, inHome := fsutil.Inside(home, old); same && !inHome { // such as a mounted secret
		p.values[s.Key] = literal(current)
		return nil
	}
	if current.Topic == sharedconf.Encryption {
		content, err := p.withNeededKeys(f.Content, old, current.Repository)
		if err != nil {
			return err
		}
		f.Content = content
	}
	if p.checkDestination(f) != nil {
		f.Path = importedName(s.Key)
	}
	p.values[s.Key], p.fileOf[s.Key] = []byte(strconv.Quote(f.Path)), f.Path
	if name, inHome := fsutil.Inside(home, old); inHome && name == filepath.Clean(f.Path) {
		p.values[s.Key] = literal(current)
	}
	return p.addFile(f)
}

// withNeededKeys appends this host's encryption keys to the replacement file if backups may depend on them. The
// members' key files then differ until the other members get those keys too.
func (p *Plan) withNeededKeys(replacement []byte, oldFile, repository string) ([]byte, error) {
	old, err := config.ReadTidySecret(oldFile)
	if err != nil && redact.CheckPath(oldFile) == nil && p.hasBackups(repository) {
		return nil, hint.With(fmt.Errorf("the backups in %s may need this host's key: %w", repository, err),
			"make the file readable, or move it away if no backup needs it")
	}
	text, err := textfile.Decode(replacement)
	lost := slices.DeleteFunc(strings.Fields(old), func(key string) bool {
		return !strings.HasPrefix(key, "AGE-SECRET-KEY-") || bytes.Contains(text, []byte(key))
	})
	if len(lost) == 0 || err != nil {
		return replacement, nil //nolint:nilerr // the check of the new configuration reports an invalid file
	}
	if !p.hasBackups(repository) {
		return replacement, nil
	}
	p.note("the backups in %s may need this host's key, so the key file has both keys. Copy the settings from this host "+
		"to all others, and keep a safe copy of that file", repository)
	return textfile.Append(text, []byte(strings.Join(lost, "\n")+"\n")), nil
}

// addFixedFile adds a file that cannot be relocated: it is in the jobs folder, or another file references its absolute
// path.
func (p *Plan) addFixedFile(f file) error {
	path := f.Path
	if !filepath.IsAbs(path) {
		path = filepath.Join(p.config.Jobs.Dir, path)
	}
	name, inHome := fsutil.Inside(p.config.Manager.Home, path)
	if inHome && f.Content != nil {
		f.Path = name
		return p.addFile(f)
	}
	if _, err := os.Stat(path); err == nil && (f.Content == nil || hasContent(path, f)) {
		return nil
	}
	if p.isNewHome { // the rest of a lost cluster must not wait for one file
		p.Warnings = append(p.Warnings, path+" is outside the home, and was not restored: install it yourself")
		return nil
	}
	return hint.With(fmt.Errorf("%s is missing or differs, and an import writes nothing outside the home", path),
		"install that file yourself, or list its group in manager.own_settings")
}

func (p *Plan) addFile(f file) error {
	if err := p.checkDestination(f); err != nil {
		return hint.With(err, "rename the file on one of the hosts")
	}
	path := filepath.Join(p.config.Manager.Home, f.Path)
	_, duplicate := p.importedFiles[f.Path]
	p.importedFiles[f.Path] = f.Content
	if duplicate || hasContent(path, f) {
		return nil
	}
	change := Change{Action: "replace", Subject: f.Path}
	if info, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		change.Action = "add"
	} else if err == nil && info.ModTime().After(f.Modified) {
		if p.definesAJob(path) {
			p.newer = append(p.newer, f)
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s is newer here than on %s, so it is kept; copy it from this "+
				"host instead, or touch the file on %[2]s and repeat the import", f.Path, p.From))
			return nil
		}
		change.Detail = "with an OLDER file; check that you are copying in the right direction"
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s is newer here than on %s, and will be replaced", f.Path, p.From))
	}
	p.files = append(p.files, f)
	p.Changes = append(p.Changes, change)
	return nil
}

// definesAJob reports whether a file is in the jobs folder and is not a key. Replacing such a file may change a job for
// the whole cluster, and any payments that the job makes cannot be undone. On error the file counts as a job's, and
// gets that protection.
func (p *Plan) definesAJob(path string) bool {
	_, inFolder := fsutil.Inside(p.config.Jobs.Dir, path)
	_, err := gate.ReadKeys(path)
	return inFolder && err != nil && filepath.Ext(path) != ".key"
}

// checkJobsComplete refuses to import a job file without its script, or vice versa.
func (p *Plan) checkJobsComplete() error {
	refersTo := func(a, b file) bool { return bytes.Contains(a.Content, []byte("/"+filepath.Base(b.Path))) }
	for _, kept := range p.newer {
		for _, f := range p.files {
			if refersTo(kept, f) || refersTo(f, kept) {
				return hint.Withf(fmt.Errorf("%s is newer here, but belongs with %s, which would be imported", kept.Path, f.Path),
					"compare them with those on %s, touch the correct files, and export from the host that has them", p.From)
			}
		}
	}
	return nil
}

// checkDestination rejects a path that leaves the home, or that this host uses for something else.
func (p *Plan) checkDestination(f file) error {
	path := filepath.Join(p.config.Manager.Home, f.Path)
	switch other, claimed := p.importedFiles[f.Path]; {
	case !filepath.IsLocal(f.Path):
		return fmt.Errorf("%q is outside the home", f.Path)
	case claimed && !bytes.Equal(other, f.Content):
		return fmt.Errorf("the export has two different files for %s", path)
	case hasContent(path, f):
		return nil
	}
	untouched := func(field config.SharedField) bool { return !p.Covers(field.Key) && field.Key != "jobs.dir" }
	if user := usedBy(p.config, path, untouched); user != "" {
		return fmt.Errorf("%s cannot be imported, because %s uses that path", path, user)
	}
	return checkNoLinks(p.config.Manager.Home, f.Path)
}

// checkNoLinks requires the existing parts of a path to be real folders and a regular file.
func checkNoLinks(home, name string) error {
	for part := name; part != "."; part = filepath.Dir(part) {
		info, err := os.Lstat(filepath.Join(home, part))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case info.Mode()&fs.ModeSymlink != 0:
			return fmt.Errorf("%s is a link, and an import does not follow links", filepath.Join(home, part))
		case part == name && !info.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file", filepath.Join(home, part))
		}
	}
	return nil
}

// hasContent reports whether a path has a file's content. On error it returns false, so the file is replaced, and the
// old one kept.
func hasContent(path string, f file) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() != int64(len(f.Content)) {
		return false
	}
	content, err := os.ReadFile(path)
	return err == nil && bytes.Equal(content, f.Content) && (!f.Executable || info.Mode()&0o100 != 0)
}
