package download

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/durable"
	"roundtable/internal/writeback"
)

// The files of a download. The partial file survives if the process is killed; the metadata file next to it
// identifies its source.
const (
	partName     = "asset.part"
	metadataName = "asset.json"
)

const (
	chunkSize       = 256 << 10 // size of a write, in bytes
	spaceCheckBytes = 64 << 20  // bytes between free space checks, since other processes use the disk too
)

// File is one file to download.
type File struct {
	Request
	SHA256 string // 64 lower-case hex digits; empty skips the check
	By     string // source of the checksum, for messages
	Dir    string // an existing folder dedicated to this download; other contents are deleted
	Most   int64  // size limit in bytes; 0 means limited only by the disk

	// Room returns an error if the disk has too little space for the missing bytes. size is the file's total size.
	// Both arguments are 0 if unknown.
	Room func(missing, size int64) error
	// Report receives the progress in bytes; size is 0 if unknown.
	Report func(done, size int64, text string)
	// Step is called after each change on disk.
	Step func(op string)
}

// metadata identifies the source of a partial download. It is saved before any data.
type metadata struct {
	Source   string `json:"source"` // the URL in display form, without secrets
	SHA256   string `json:"sha256"`
	Size     int64  `json:"size,omitempty"`     // total size, 0 if the server does not report it
	ETag     string `json:"etag,omitempty"`     // strong ETags only
	Modified string `json:"modified,omitempty"` // Last-Modified, if there is no strong ETag
}

// validator returns the If-Range value, which lets the server check that the partial download is still valid. A date
// cannot distinguish two versions from the same second, so it is used only with a checksum.
func (n metadata) validator() string {
	if n.ETag != "" || n.SHA256 == "" {
		return n.ETag
	}
	return n.Modified
}

type fetch struct {
	*Client
	File
	source  string
	resumed bool // some data is from an earlier attempt
}

func (f *fetch) partPath() string     { return filepath.Join(f.Dir, partName) }
func (f *fetch) metadataPath() string { return filepath.Join(f.Dir, metadataName) }

// Fetch downloads a file, checks its SHA-256 and returns its path. It resumes an earlier attempt if the server confirms
// that the file is unchanged. Resuming an earlier process's attempt also requires a checksum, because a machine crash
// may have damaged the data. A file with the wrong checksum is deleted.
func (c *Client) Fetch(ctx context.Context, file File) (path string, size int64, err error) {
	f := &fetch{Client: c, File: file, source: Shown(file.URL.String())}
	if f.SHA256 == "" {
		f.discard()
	} else if n, have := f.previousAttempt(); have > 0 && have == n.Size { // an earlier attempt got every byte
		if size, err := f.verify(ctx); err == nil || ctx.Err() != nil {
			return f.partPath(), size, err
		}
	}
	for {
		if f.URL.Scheme == "file" {
			err = f.copy(ctx)
		} else {
			err = f.retry(ctx, func() (int64, error) {
				err := f.try(ctx)
				return f.size(), err
			})
		}
		if err != nil {
			if ctx.Err() == nil && !retryable(err) && !f.mayKeepPart(err) {
				f.discard()
			}
			return "", 0, err
		}
		if f.SHA256 == "" {
			return f.partPath(), f.size(), nil
		}
		size, err = f.verify(ctx)
		if errors.Is(err, ErrChecksum) && f.resumed {
			f.resumed = false // start over once: a power failure may have damaged the data, or the source changed
			continue
		}
		return f.partPath(), size, err
	}
}

// mayKeepPart reports whether to keep a partial download after ErrNoSpace: only if the disk still has enough space for
// other uses.
func (f *fetch) mayKeepPart(err error) bool {
	return errors.Is(err, ErrNoSpace) && !isDiskFull(err) && f.Room(0, 0) == nil
}

// previousAttempt reads the state of an earlier attempt at the same file. Leftovers of any other download are deleted.
// On error they are deleted too, which only costs time.
func (f *fetch) previousAttempt() (n metadata, have int64) {
	n, found, err := durable.Load[metadata](f.metadataPath())
	if err != nil || !found || n.Source != f.source || n.SHA256 != f.SHA256 {
		f.discard()
		return metadata{}, 0
	}
	return n, f.size()
}

// size returns how much has been downloaded. On error that is 0, and the download begins again.
func (f *fetch) size() int64 {
	info, err := os.Stat(f.partPath())
	if err != nil {
		return 0
	}
	return info.Size()
}

func (f *fetch) discard() {
	Discard(f.Dir)
	f.Step("discard the download")
}

// Discard empties a download's folder.
func Discard(dir string) {
	entries, _ := os.ReadDir(dir) // includes temporary files from an interrupted durable.Write
	for _, e := range entries {
		_ = os.Remove(filepath.Join(dir, e.Name()))
	}
}

// Reclaim frees the disk space of a downloaded file up to its current offset. This ends the download: the next Fetch
// starts over. It fails if the file system cannot punch holes.
func Reclaim(file *os.File) error {
	if err := os.Remove(filepath.Join(filepath.Dir(file.Name()), metadataName)); err != nil &&
		!errors.Is(err, os.ErrNotExist) {
		return err
	}
	at, err := file.Seek(0, io.SeekCurrent)
	if err != nil || at == 0 {
		return err
	}
	return unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, at)
}

// try requests the file, or the rest of it, once.
func (f *fetch) try(ctx context.Context) error {
	n, have := f.previousAttempt()
	header := http.Header{}
	if v := n.validator(); have > 0 && v != "" {
		header.Set("Range", "bytes="+strconv.FormatInt(have, 10)+"-")
		header.Set("If-Range", v)
	} else {
		have = 0
	}
	resp, err := f.get(ctx, f.Request, header)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusRequestedRangeNotSatisfiable:
		return f.restartAfterMismatch("the file is shorter than the part already downloaded")
	case http.StatusPartialContent:
		from, total, ok := parseContentRange(resp.Header.Get("Content-Range"))
		sizeChanged := n.Size > 0 && total >= 0 && total != n.Size
		if !ok || from != have || sizeChanged {
			return f.restartAfterMismatch("the server sent a different range than was requested")
		}
		if tag := resp.Header.Get("ETag"); n.ETag != "" && tag != "" && tag != n.ETag { // some servers ignore If-Range
			return f.restartAfterMismatch("the file has changed on the server")
		}
		n.Size = max(n.Size, total)
		f.resumed = true
	default:
		have = 0
		n = metadata{
			Source: f.source, SHA256: f.SHA256,
			Size: max(resp.ContentLength, 0), Modified: resp.Header.Get("Last-Modified"),
		}
		if tag := resp.Header.Get("ETag"); strings.HasPrefix(tag, `"`) { // weak ETags (W/) do not guarantee identical bytes
			n.ETag = tag
		}
	}
	return f.write(resp.Body, n, have)
}

// restartAfterMismatch discards the partial download after contradictory responses; the next attempt starts over.
func (f *fetch) restartAfterMismatch(how string) error {
	f.discard()
	return NewProblem(ErrConnection, "try again", "%s: %s", f.source, how)
}

// copy fetches a local file. It is copied because the original could change after the check.
func (f *fetch) copy(ctx context.Context) error {
	unreadable := func(err error) error {
		return NewProblem(ErrSource, "the user that runs roundtable must be able to read it", "%s", f.source).Because(err)
	}
	from, err := os.Open(f.URL.Path)
	if errors.Is(err, os.ErrNotExist) {
		return NewProblem(ErrMissing, "put the file there, on every member", "there is no %s", f.URL.Path)
	}
	if err != nil {
		return unreadable(err)
	}
	defer from.Close()
	info, err := from.Stat()
	if err != nil {
		return unreadable(err)
	}
	err = f.write(contextReader{ctx, from}, metadata{Source: f.source, SHA256: f.SHA256, Size: info.Size()}, 0)
	if _, known := errors.AsType[*Problem](err); err != nil && ctx.Err() == nil && !known {
		return unreadable(err)
	}
	return err
}

// write writes body to the partial file, starting at offset have.
func (f *fetch) write(body io.Reader, n metadata, have int64) error {
	tooLong := func(size int64) error {
		return NewProblem(ErrSource, "is it the right file?", "%s is %d MiB, more than the %d MiB allowed", f.source, size>>20, f.Most>>20)
	}
	if f.Most > 0 && n.Size > f.Most {
		return tooLong(n.Size)
	}
	if err := f.Room(max(n.Size-have, 0), n.Size); err != nil {
		return err
	}
	flags := os.O_WRONLY | os.O_CREATE
	if have == 0 {
		flags |= os.O_TRUNC // truncate first, so that the new metadata never describes another file's bytes
	}
	to, err := os.OpenFile(f.partPath(), flags, 0o600)
	if err != nil {
		return Broken(f.partPath(), err)
	}
	defer to.Close()
	if have == 0 {
		f.Step("truncate the part")
		if err := durable.Save(f.metadataPath(), n); err != nil {
			return Broken(f.metadataPath(), err)
		}
		f.Step("write the note")
	}
	if _, err := to.Seek(have, io.SeekStart); err != nil {
		return Broken(f.partPath(), err)
	}
	part := writeback.To(to)
	buffer := make([]byte, chunkSize)
	for at := have; ; {
		k, err := body.Read(buffer)
		if k > 0 {
			was := at
			at += int64(k)
			switch {
			case f.Most > 0 && at > f.Most:
				return tooLong(at)
			case n.Size > 0 && at > n.Size:
				return f.restartAfterMismatch("the server sent more data than it announced")
			case at/spaceCheckBytes != was/spaceCheckBytes:
				if err := f.Room(max(n.Size-was, 0), n.Size); err != nil {
					return err
				}
			}
			if _, err := part.Write(buffer[:k]); err != nil {
				return Broken(f.partPath(), err)
			}
			if at/chunkSize != was/chunkSize {
				f.Step("write to the part")
			}
			f.Report(at, n.Size, "fetching")
		}
		switch {
		case errors.Is(err, io.EOF) && n.Size > 0 && at < n.Size:
			return NewProblem(ErrConnection, "try again: the download will resume", "%s ended too early", f.source)
		case errors.Is(err, io.EOF):
			if err := to.Sync(); err != nil {
				return Broken(f.partPath(), err)
			}
			f.Step("sync the part")
			return nil
		case err != nil:
			return err
		}
	}
}

// verify checks the download's SHA-256, and deletes the file on a mismatch.
func (f *fetch) verify(ctx context.Context) (size int64, err error) {
	file, err := os.Open(f.partPath())
	if err != nil {
		return 0, Broken(f.partPath(), err)
	}
	defer file.Close()
	sum, size, err := Sum(ctx, file, f.Report)
	if err == nil && sum != f.SHA256 {
		f.discard()
		err = NewProblem(ErrChecksum, "nothing was kept; find out which checksum is right before you try again",
			"%s has SHA-256 %s, but should have %s (according to the %s)", f.source, sum, f.SHA256, f.By)
	}
	return size, err
}

// Sum returns the hex SHA-256 of a file, from its current offset.
func Sum(ctx context.Context, file *os.File, report func(done, size int64, text string)) (sum string, size int64, err error) {
	info, err := file.Stat()
	if err != nil {
		return "", 0, Broken(file.Name(), err)
	}
	hash := sha256.New()
	buffer := make([]byte, chunkSize)
	for {
		n, err := contextReader{ctx, file}.Read(buffer)
		size += int64(n)
		_, _ = hash.Write(buffer[:n])
		report(size, info.Size(), "checking")
		switch {
		case errors.Is(err, io.EOF):
			return hex.EncodeToString(hash.Sum(nil)), size, nil
		case ctx.Err() != nil:
			return "", 0, ctx.Err()
		case err != nil:
			return "", 0, Broken(file.Name(), err)
		}
	}
}

type contextReader struct {
	ctx context.Context
	io.Reader
}

// Read implements io.Reader.
func (u contextReader) Read(p []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.Reader.Read(p)
}
