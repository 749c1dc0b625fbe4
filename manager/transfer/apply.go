package transfer

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/node/gate"
)

const configName = "config.toml"

// check makes sure that the edits have exactly the intended effect, and that a manager would accept the result.
func (p *Plan) check() error {
	const rewriteHint = "write its shared settings as [sections], not as inline tables"
	before, err1 := parseAsWritten(p.config.File(), p.original)
	after, err2 := parseAsWritten(p.config.File(), p.text)
	if err := cmp.Or(err1, err2); err != nil {
		return hint.With(fmt.Errorf("%s cannot be edited: %s", configName, config.Words(err, 1)), rewriteHint)
	}
	for key, want := range p.values {
		if f, ok := after[key]; !ok || !bytes.Equal(literal(f), want) {
			return hint.With(fmt.Errorf("editing %s does not change %s", configName, key),
				"remove the key's ROUNDTABLE_ variable from the service's environment, or "+rewriteHint)
		}
	}
	for key, f := range before {
		if !p.Covers(key) && !bytes.Equal(literal(f), literal(after[key])) {
			return fmt.Errorf("the import would also change %s", key)
		}
	}
	if !bytes.Equal(p.text, p.original) {
		name, inHome := fsutil.Inside(p.config.Manager.Home, p.config.File())
		if !inHome || checkNoLinks(p.config.Manager.Home, name) != nil {
			return hint.With(fmt.Errorf("%s is a link or outside the home, so an import does not edit it", p.config.File()),
				"change the settings at that file's source")
		}
		p.files = append(p.files, file{Path: name, Content: p.text})
	}
	return p.withStagedFiles(p.validate)
}

// validate checks the new configuration, with its file paths pointing to the staged copies.
func (p *Plan) validate(stagingDir string) error {
	text := p.text
	for key, name := range p.fileOf {
		if slices.ContainsFunc(p.files, func(f file) bool { return f.Path == name }) {
			text = setKey(text, key, []byte(strconv.Quote(filepath.Join(stagingDir, name))))
		}
	}
	c, err := config.Parse(p.config.File(), text, os.Environ(), nil)
	if err != nil {
		return err
	}
	errs := []error{c.Finish()}
	for _, problem := range config.Problems(errors.Join(c.Missing(), c.CheckReceivers())) {
		if p.Covers(problem.Key) { // other problems do not stop a manager from starting
			errs = append(errs, problem)
		}
	}
	for _, key := range []string{"finalizer.key_file", "last_resort.key_file"} {
		if _, err := gate.ReadKeys(config.SharedFieldsByKey(c)[key].File()); err != nil && p.Covers(key) {
			errs = append(errs, hint.Withf(fmt.Errorf("%s: %w", key, err), "correct it on the host of %s", p.From))
		}
	}
	return errors.Join(errs...)
}

// withStagedFiles writes all new files into a temporary folder of the home, so that a full disk is detected before
// anything changes.
func (p *Plan) withStagedFiles(use func(dir string) error) error {
	dir, err := os.MkdirTemp(p.config.Manager.Home, ".import-")
	if err != nil {
		return hint.With(err, "run this with sudo, or as the home's owner")
	}
	defer func() { _ = os.RemoveAll(dir) }()
	for _, f := range p.files {
		path := filepath.Join(dir, f.Path)
		if err = durable.Write(path, f.Content); err == nil && f.Executable {
			err = os.Chmod(path, 0o700)
		}
		if err == nil { // preserve the original's modification time
			err = os.Chtimes(path, time.Time{}, f.Modified)
		}
		if err != nil {
			return err
		}
	}
	return use(dir)
}

// Apply executes the plan. Each file is replaced atomically, before the job file or config.toml that refers to it. An
// interrupted import can be completed by running it again.
func (p *Plan) Apply(now time.Time) error {
	if text, err := textfile.Read(p.config.File()); err != nil || !bytes.Equal(text, p.original) {
		return hint.With(fmt.Errorf("%s has changed in the meantime", configName), "run the import again")
	}
	return p.writeFiles(now)
}

func (p *Plan) writeFiles(now time.Time) error {
	home := p.config.Manager.Home
	copyDir := filepath.Join(home, "replaced", now.UTC().Format("import-20060102-150405.000"))
	var plain, definitions []string
	for _, f := range p.files {
		if filepath.Ext(f.Path) == ".toml" {
			definitions = append(definitions, f.Path)
		} else {
			plain = append(plain, f.Path)
		}
	}
	return p.withStagedFiles(func(stagingDir string) error {
		for _, f := range p.files {
			if err := p.saveCopy(f.Path, copyDir); err != nil {
				return fmt.Errorf("nothing was changed, because %s could not be backed up: %w", f.Path, err)
			}
		}
		for _, name := range slices.Concat(plain, definitions) {
			if err := move(filepath.Join(stagingDir, name), filepath.Join(home, name)); err != nil {
				return hint.With(fmt.Errorf("the import is incomplete: %w", err), "fix that, and run the import again")
			}
		}
		return nil
	})
}

// saveCopy backs up a file from the home into dir, if it exists. It may be the only copy of a key.
func (p *Plan) saveCopy(name, dir string) error {
	home := p.config.Manager.Home
	content, err := os.ReadFile(filepath.Join(home, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	path := filepath.Join(dir, name)
	relative, _ := fsutil.Inside(home, path)
	if err := cmp.Or(err, checkNoLinks(home, relative)); err != nil {
		return err
	}
	if err := durable.MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	p.Kept = dir
	return durable.Create(path, content)
}

func move(from, to string) error {
	if err := durable.MkdirAll(filepath.Dir(to)); err != nil {
		return err
	}
	err := os.Rename(from, to)
	if errors.Is(err, syscall.EXDEV) {
		err = moveAcrossMounts(from, to)
	}
	if err != nil {
		return err
	}
	return durable.Sync(filepath.Dir(to))
}

// moveAcrossMounts atomically replaces a file with a copy that has the staged file's mode and modification time.
func moveAcrossMounts(from, to string) error {
	info, errInfo := os.Stat(from)
	content, errRead := os.ReadFile(from)
	if err := cmp.Or(errInfo, errRead); err != nil {
		return err
	}
	temp := filepath.Join(filepath.Dir(to), ".import-"+rand.Text())
	defer func() { _ = os.Remove(temp) }()
	err := cmp.Or(durable.Write(temp, content), os.Chmod(temp, info.Mode()),
		os.Chtimes(temp, time.Time{}, info.ModTime()))
	if err != nil {
		return err
	}
	return os.Rename(temp, to)
}
