package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/download"
	"roundtable/inflate"
	"roundtable/internal/hint"
	"roundtable/internal/urlmask"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/meter"
)

// unpacker downloads, verifies and unpacks the chain snapshot or archive that [bootstrap] names.
type unpacker struct {
	paths nodedata.Paths
	data  *nodedata.Mover
	space diskSpace
	now   func() time.Time
	step  func(op string)
	log   *slog.Logger

	last unpackResult
}

const (
	downloadStall   = 2 * time.Minute // longest wait for data
	downloadRetries = 2               // without progress; the bootstrap then raises an alarm and tries again
	minFree         = 1 << 30         // bytes that stay free: nodeos and the raft log are on that disk too
	spaceCheckBytes = 256 << 20       // bytes between two checks of the free space

	downloadFolder = "download" // in nodedata.StagingFolder: files from a URL
)

// sourceFile is a file that the configuration names: complete, and with the right checksum if there is one.
type sourceFile struct {
	*os.File
	fetched bool // from a URL, and not the operator's own
	size    int64
}

// redacted is the name of a file or URL without its secrets.
func redacted(name string) string {
	if strings.Contains(name, "://") {
		return download.Shown(name)
	}
	return name
}

// withHint adds the hint for a failed download or decompression.
func withHint(err error) error {
	if errors.Is(err, inflate.ErrMemory) {
		return hint.With(err, "decompress it yourself, and use the resulting file")
	}
	return hint.With(err, download.Hint(err))
}

// openSource fetches a file if it is on a server, and checks it: no part of it is used before that.
func (u *unpacker) openSource(ctx context.Context, name, sum string) (*sourceFile, error) {
	path, fetched := name, strings.Contains(name, "://")
	if fetched {
		var err error
		if path, err = u.download(ctx, name, sum); err != nil {
			return nil, err
		}
	}
	const advice = "put the file there, readable by the user that runs roundtable; a URL must start with https://"
	info, err := os.Stat(path)
	if err != nil {
		return nil, hint.With(errors.Unwrap(err), advice) // without the path, which may be a malformed URL
	} else if !info.Mode().IsRegular() {
		return nil, hint.With(fmt.Errorf("there is no file %s", path), advice)
	}
	mode := os.O_RDONLY
	if fetched {
		mode = os.O_RDWR // for download.Reclaim
	}
	f, err := os.OpenFile(path, mode, 0)
	if err != nil {
		return nil, err
	}
	if sum != "" && !fetched {
		have, _, err := download.Sum(ctx, f, u.progress(name))
		if err == nil && !strings.EqualFold(have, sum) {
			err = hint.With(fmt.Errorf("it has SHA-256 %s, not %s", have, strings.ToLower(sum)),
				"check bootstrap.sha256, or get the file again")
		}
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return &sourceFile{f, fetched, info.Size()}, nil
}

// download fetches a URL to a folder next to the node's data.
func (u *unpacker) download(ctx context.Context, from, sum string) (path string, err error) {
	parsed, err := url.Parse(from)
	if err != nil {
		return "", errors.New("it is not a URL") // the error's text may contain a password
	}
	dir := u.paths.Data(nodedata.StagingFolder, downloadFolder)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	c := download.New(download.Config{Retries: downloadRetries, Stall: downloadStall})
	defer c.Close()
	path, _, err = c.Fetch(ctx, download.File{
		Request: download.Request{URL: parsed}, SHA256: strings.ToLower(sum), By: "configuration", Dir: dir,
		Report: u.progress(urlmask.Mask(from)), Step: u.step,
		Room: func(missing, _ int64) error { return u.space.checkAvailable(dir, max(missing, u.last.needed)) },
	})
	return path, err
}

// progress logs each step, and its progress once a minute.
func (u *unpacker) progress(name string) func(done, size int64, text string) {
	var last time.Time
	reported := ""
	return func(done, size int64, text string) {
		if now := u.now(); text != reported || now.Sub(last) > time.Minute {
			last, reported = now, text
			u.log.Info("fetching the node's initial data", "from", name, "step", text,
				"done", meter.FormatSize(done), "of", meter.FormatSize(size))
		}
	}
}

// diskBudget limits unpacking to the free space. When space runs short, it frees the part of a download that was
// already read.
type diskBudget struct {
	u    *unpacker
	dir  string
	from *sourceFile
	left int64 // bytes until the next check
	used int64
}

// newBudget returns the budget for unpacking into a folder, and an error if an earlier attempt has shown that there is
// too little room.
func (u *unpacker) newBudget(dir string, from *sourceFile) (*diskBudget, error) {
	needed := u.last.needed
	if from.fetched {
		needed -= from.size
	}
	return &diskBudget{u: u, dir: dir, from: from}, u.space.checkAvailable(dir, needed)
}

// take must be called before each write, with its size.
func (d *diskBudget) take(bytes int64) error {
	d.used += bytes
	if d.left -= bytes; d.left >= 0 {
		return nil
	}
	d.left = 0
	room, err := d.u.space.available(d.dir)
	if err == nil && room < spaceCheckBytes && d.from.fetched && download.Reclaim(d.from.File) == nil {
		room, err = d.u.space.available(d.dir)
	}
	if err != nil {
		return err
	}
	if room < bytes {
		at, _ := d.from.Seek(0, io.SeekCurrent)
		d.u.last.needed = d.used + d.from.size - at // unpacking does not shrink the rest
		return d.u.space.tooSmall(d.dir, d.u.last.needed, d.used-bytes+room)
	}
	d.left = min(room, spaceCheckBytes) - bytes
	return nil
}

// unpackResult is the result of the last attempt to unpack. It is kept because a later step of the bootstrap may fail,
// and a download may take hours.
type unpackResult struct {
	from   config.Bootstrap
	ready  string // path of the unpacked data
	needed int64  // the least space that it needs, if there was too little
}

// unpackOnce returns what an earlier attempt has unpacked, or unpacks the file that a key of the configuration names.
func (u *unpacker) unpackOnce(
	ctx context.Context, b config.Bootstrap, key string, unpack func() (string, error),
) (string, error) {
	if u.last.from != b {
		u.last = unpackResult{from: b}
	}
	if u.last.ready != "" && nodedata.Exists(u.last.ready) {
		return u.last.ready, nil
	}
	path, err := unpack()
	if err == nil {
		u.last.ready = path
		err = os.RemoveAll(u.paths.Data(nodedata.StagingFolder, downloadFolder))
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", key, withHint(err))
	}
	return path, nil
}
