package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/internal/download"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/textutil"
	"roundtable/node/local"
	"roundtable/node/source"
)

// unpacker fetches the chain snapshot or archive that [bootstrap] names. The bootstrap calls it repeatedly, and a
// download may take hours, so it caches the last result of each.
type unpacker struct {
	paths nodedata.Paths
	data  *nodedata.Mover
	space diskSpace
	now   func() time.Time
	step  func(op string)
	log   *slog.Logger
	// checkReplacement may refuse a new snapshot file before it replaces Paths.BootSnapshot.
	checkReplacement func(path string) error

	lastSnapshot, lastArchive unpackResult
}

// sourceVersion identifies the content of a source, as far as that is known without reading it.
type sourceVersion struct {
	name, sha256 string
	file         string // the fileVersion when the attempts began
}

// unpackResult is the outcome of the attempts with one version of a source.
type unpackResult struct {
	from    sourceVersion
	ready   string // path of the unpacked data
	readyAt time.Time
	needed  int64 // disk space required, once an attempt has run out of it

	defect   error // error in the last complete download
	defects  int
	defectAt time.Time
}

// defectError means that a source was fetched completely, but its content is invalid.
type defectError struct{ error }

func (e defectError) Unwrap() error { return e.error }

// defectRetryDelays are the delays before an invalid file is downloaded again, since its provider may have been
// replacing it. After the last retry, the download is abandoned.
var defectRetryDelays = []time.Duration{time.Minute, time.Hour}

// downloadLifetime is how long a download without a checksum is reused. Its URL may be a provider's "latest".
const downloadLifetime = time.Hour

// downloadFolder holds a downloaded file, in nodedata.StagingFolder or in a restore's subfolder of it.
const downloadFolder = "download"

// redacted returns a file name or URL with its secrets removed.
func redacted(name string) string { return source.Label(name) }

// fileVersion returns a text that changes when a file is written or replaced, or "" if name is not a file. On error it
// returns "" too, and opening the file reports why.
func fileVersion(name string) string {
	info, err := os.Stat(name)
	if err != nil {
		return ""
	}
	return fmt.Sprint(info.Size(), info.ModTime().UnixNano())
}

// unpackFunc runs a transfer, and returns the path of the result.
type unpackFunc func(*source.Transfer) (string, error)

// unpackOnce unpacks the source set in a configuration key, unless last shows that an earlier attempt already did.
func (u *unpacker) unpackOnce(
	ctx context.Context, last *unpackResult, key, name, sha256 string, unpack unpackFunc,
) (string, error) {
	from := sourceVersion{name, sha256, fileVersion(name)}
	mayHaveChanged := source.IsURL(name) && sha256 == ""
	outdated := mayHaveChanged && last.ready != "" && u.now().Sub(last.readyAt) > downloadLifetime
	if last.from != from || outdated {
		*last = unpackResult{from: from}
	}
	var err error
	switch {
	case last.ready != "" && fsutil.IsPresent(last.ready):
	case last.defects > len(defectRetryDelays):
		err = hint.Withf(last.defect, "it was downloaded %d times; correct [bootstrap], or try again with roundtable reload",
			last.defects)
	case last.defects > 0 && u.now().Sub(last.defectAt) < defectRetryDelays[last.defects-1]:
		err = last.defect
	default:
		err = u.attempt(ctx, last, unpack)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", key, err)
	}
	return last.ready, nil
}

func (u *unpacker) attempt(ctx context.Context, last *unpackResult, unpack unpackFunc) error {
	from, err := source.Parse(last.from.name, last.from.sha256)
	if err != nil {
		return err
	}
	dir := u.paths.Data(nodedata.StagingFolder, downloadFolder)
	t := &source.Transfer{
		From: from, Disk: u.space.disk(), Needed: last.needed,
		Dir: dir, SumBy: "configuration", Report: u.progress(from.String()), Step: u.step, PassOver: logJunk(u.log),
	}
	path, err := unpack(t)
	last.needed = t.Needed
	onDisk := isFileError(err)
	localFault := onDisk || errors.Is(err, errNoRoom)
	if err != nil && t.File != nil && ctx.Err() == nil && !localFault {
		err = defectError{err}
	}
	downloaded := (t.File != nil && t.File.Fetched) || errors.Is(err, download.ErrChecksum)
	switch {
	case err == nil:
		*last = unpackResult{from: last.from, ready: path, readyAt: u.now()}
	case !downloaded, ctx.Err() != nil, errors.Is(err, errNoRoom), onDisk && last.from.sha256 != "":
		return err // a retry is cheap, or reuses this download
	default:
		last.defect = err
		last.defectAt = u.now()
		last.defects++
	}
	return cmp.Or(err, os.RemoveAll(dir))
}

// isFileError reports whether an operation on a local file failed.
func isFileError(err error) bool {
	_, onePath := errors.AsType[*fs.PathError](err)
	_, twoPaths := errors.AsType[*os.LinkError](err)
	return onePath || twoPaths
}

// progress logs each step, and its progress once a minute.
func (u *unpacker) progress(name string) func(done, size int64, text string) {
	var last time.Time
	reported := ""
	return func(done, size int64, text string) {
		if now := u.now(); text != reported || now.Sub(last) > time.Minute {
			last = now
			reported = text
			u.log.Info(local.FetchingMessage, "from", name, "step", text,
				"done", textutil.FormatSize(done), "of", textutil.FormatSize(size))
		}
	}
}

// chainSnapshot returns a file that nodeos can load: bootstrap.snapshot itself, or an unpacked copy if that is remote,
// compressed or a .tar.
func (u *unpacker) chainSnapshot(ctx context.Context, b config.Bootstrap) (string, error) {
	// The previous file is kept until the whole source has been read and checked, because the node may have nothing else
	// to recover from.
	place := func(write func(*os.File) error) error {
		return u.data.PlaceBootSnapshot(func(f *os.File) error {
			if err := write(f); err != nil {
				return err
			}
			return u.checkReplacement(f.Name())
		})
	}
	unpack := func(t *source.Transfer) (string, error) {
		return t.Snapshot(ctx, source.Destination{Path: u.paths.BootSnapshot(), Place: place})
	}
	return u.unpackOnce(ctx, &u.lastSnapshot, "bootstrap.snapshot", b.Snapshot, b.SnapshotSHA256(), unpack)
}
