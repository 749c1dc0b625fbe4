package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"roundtable/internal/download"
	"roundtable/internal/hint"
)

const (
	stallTimeout   = 2 * time.Minute // longest wait for data
	defaultRetries = 2
)

// File is an open source file: complete, and verified if a checksum was given.
type File struct {
	*os.File
	Fetched bool // it is a download, not the operator's own file
	Size    int64
}

// open downloads the source if it is remote, and verifies its checksum. Without a checksum, an earlier download is
// never reused, because the URL's content may have changed.
func (t *Transfer) open(ctx context.Context) (*File, error) {
	s := t.From
	if s.url != nil {
		f, err := t.fetch(ctx)
		if err != nil {
			return nil, maskURLs(err, cmp.Or(t.Name, s.String()))
		}
		return f, nil
	}
	f, err := s.openPath()
	if err != nil || s.sha256 == "" {
		return f, err
	}
	have, _, err := download.Sum(ctx, f.File, t.Report)
	if err == nil && have != s.sha256 {
		err = hint.Withf(fmt.Errorf("it has SHA-256 %s, not %s", have, s.sha256),
			"check the sha256 in the %s, which must match the file before unpacking, or get the file again", t.SumBy)
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// CheckFile returns an error if this process cannot read the source's file. It never contacts a server.
func (s Source) CheckFile() error {
	if s.url != nil {
		return nil
	}
	f, err := s.openPath()
	if err != nil {
		return err
	}
	return f.Close()
}

func (s Source) openPath() (*File, error) {
	const advice = "put the file there, readable by the user that runs roundtable, or use roundtable home put FILE: " +
		"the service cannot see /home, /root or /tmp; a URL must start with https://"
	info, err := os.Stat(s.path)
	if err != nil {
		return nil, hint.With(errors.Unwrap(err), advice) // without the path, which may be a malformed URL
	}
	if !info.Mode().IsRegular() { // opening a pipe would block
		return nil, hint.With(fmt.Errorf("%s is not a regular file", s.path), advice)
	}
	f, err := os.Open(s.path)
	if err != nil {
		return nil, hint.With(err, advice)
	}
	return &File{File: f, Size: info.Size()}, nil
}

func (t *Transfer) fetch(ctx context.Context) (*File, error) {
	s := t.From
	if err := os.MkdirAll(t.Dir, 0o755); err != nil {
		return nil, err
	}
	c := download.New(download.Config{
		Retries: cmp.Or(t.Retries, defaultRetries), Stall: stallTimeout, AllowsRedirect: s.isProtectedAt,
	})
	defer c.Close()
	path, size, err := c.Fetch(ctx, download.File{
		Request: download.Request{URL: s.url}, SHA256: s.sha256, By: t.SumBy, Dir: t.Dir, Report: t.Report, Step: t.Step,
		Room: func(missing, _ int64) error { return t.Disk.Check(t.Dir, max(missing, t.Needed)) },
	})
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0) // download.Reclaim needs write access
	if err != nil {
		return nil, err
	}
	return &File{File: f, Fetched: true, Size: size}, nil
}
