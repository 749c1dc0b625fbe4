package setup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"roundtable/internal/difference"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/writeback"
	"roundtable/manager/transfer"
)

// Input opens a file to be copied into a home.
type Input func() (io.ReadCloser, error)

// Text returns an Input that reads a string.
func Text(text string) Input {
	return func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }
}

// Put atomically copies a file into a home. If it replaces a different file, it keeps a copy. It does not replace a
// usable file by an unusable one.
func Put(home, name string, open Input) error {
	return PutApproved(home, name, open, func(difference.Difference) error { return nil })
}

// PutApproved is like Put, but first passes the difference to approve, whose error leaves the present file in place.
func PutApproved(home, name string, open Input, approve func(difference.Difference) error) error {
	f, err := stage(home, name, open)
	if err != nil {
		return err
	}
	defer f.discard()
	if err := approve(f.difference()); err != nil {
		return err
	}
	return f.commit()
}

// stagedFile is a checked copy of an input, next to the file that it will become.
type stagedFile struct {
	home, name, temp string
	sum              []byte
}

// stage copies an input into a home under a temporary name. The caller must call discard.
func stage(home, name string, open Input) (f stagedFile, err error) {
	source, err := open()
	if err != nil {
		return f, err
	}
	defer source.Close()
	path := filepath.Join(home, name)
	if _, err := os.Stat(home); err != nil {
		return f, hint.With(err, "run this on a member's host, or specify the manager's home with --home or --instance")
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return f, hint.With(fmt.Errorf("%s is a folder", path), "to put the file into it, end the path with a slash")
	}
	if err := durable.MkdirAll(filepath.Dir(path)); err != nil {
		return f, err
	}
	f = stagedFile{home: home, name: name, temp: filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".new")}
	f.sum, err = writeTemp(f.temp, source)
	if err == nil {
		err = checkReplacement(path, f.temp)
	}
	if err != nil {
		f.discard()
	}
	return f, err
}

// difference returns what a commit would change. A file that cannot be read has no setting in effect.
func (f stagedFile) difference() difference.Difference {
	before, _ := readStart(filepath.Join(f.home, f.name))
	after, _ := readStart(f.temp)
	return transfer.FileDifference(f.name, before, after)
}

func (f stagedFile) discard() { _ = os.Remove(f.temp) } // it is gone after a commit

func (f stagedFile) commit() error {
	path := filepath.Join(f.home, f.name)
	if old, err := checksum(path); !errors.Is(err, fs.ErrNotExist) && !bytes.Equal(old, f.sum) {
		if err := keepCopy(f.home, f.name); err != nil {
			return err
		}
	}
	if err := os.Rename(f.temp, path); err != nil {
		return err
	}
	return durable.Sync(filepath.Dir(path))
}

func writeTemp(path string, source io.Reader) (sum []byte, err error) {
	mode := fs.FileMode(0o600)
	if file, ok := source.(*os.File); ok {
		if info, err := file.Stat(); err == nil {
			mode |= info.Mode() & 0o100
		}
	}
	temp, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return nil, err
	}
	digest := sha256.New()
	_, err = io.Copy(io.MultiWriter(writeback.To(temp), digest), source)
	return digest.Sum(nil), errors.Join(err, temp.Sync(), temp.Close())
}

func checksum(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	digest := sha256.New()
	_, err = io.Copy(digest, file)
	return digest.Sum(nil), err
}

// keepCopy saves a file that is about to be replaced, because it may be the only copy of a key.
func keepCopy(home, name string) error {
	dir := filepath.Join(home, "replaced")
	if err := durable.MkdirAll(dir); err != nil {
		return err
	}
	path := filepath.Join(home, name)
	kept := filepath.Join(dir, filepath.Base(name)+time.Now().UTC().Format(".20060102-150405.000"))
	if os.Link(path, kept) != nil { // another user's file can only be moved
		if err := os.Rename(path, kept); err != nil {
			return err
		}
	}
	return durable.Sync(dir)
}
