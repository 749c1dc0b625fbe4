package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/download"
	"roundtable/inflate"
	"roundtable/meter"
)

const (
	givenStall    = 2 * time.Minute // longest wait for data
	givenRetries  = 2               // without having come further; bootstrap tries again anyway, and raises an alarm
	givenHeadroom = 1 << 30         // stays free at least: nodeos and raft's log are on that disk, too
	roomLook      = 256 << 20       // bytes between two looks at the free space

	fetchFolder = "download" // in sideFolder: what comes from a URL
)

// given is a file that the configuration names: complete, and with the right checksum if there is one.
type given struct {
	*os.File
	fetched bool // from a URL, and not the operator's own
	size    int64
}

// shown is the name of a file or URL without its secrets.
func shown(name string) string {
	if strings.Contains(name, "://") {
		return download.Shown(name)
	}
	return name
}

// hinted adds the hint of a problem to its text.
func hinted(err error) error {
	hint := download.Hint(err)
	if errors.Is(err, inflate.ErrMemory) {
		hint = "decompress it yourself, and use the resulting file"
	}
	if hint != "" {
		return fmt.Errorf("%w (hint: %s)", err, hint)
	}
	return err
}

// give fetches a file if it is on a server, and checks it: nothing of it is used before that.
func (r *Runner) give(ctx context.Context, name, sum string) (*given, error) {
	path, fetched := name, strings.Contains(name, "://")
	if fetched {
		var err error
		if path, err = r.download(ctx, name, sum); err != nil {
			return nil, err
		}
	}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("there is no file %s (hint: put it there, readable by the user that runs roundtable)", path)
	} else if err != nil {
		return nil, err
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
		have, _, err := download.Sum(ctx, f, r.progress(name))
		if err == nil && !strings.EqualFold(have, sum) {
			err = fmt.Errorf("it has SHA-256 %s, not %s (hint: check bootstrap.sha256, or get the file again)",
				have, strings.ToLower(sum))
		}
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return &given{f, fetched, info.Size()}, nil
}

// download fetches a URL to a folder next to the node's data.
func (r *Runner) download(ctx context.Context, from, sum string) (path string, err error) {
	u, err := url.Parse(from)
	if err != nil {
		return "", errors.New("it is not a URL") // the error's text may contain a password
	}
	dir := r.data(sideFolder, fetchFolder)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	c := download.New(download.Config{Retries: givenRetries, Stall: givenStall})
	defer c.Close()
	path, _, err = c.Fetch(ctx, download.File{
		Request: download.Request{URL: u}, SHA256: strings.ToLower(sum), By: "configuration", Dir: dir, Report: r.progress(from), Step: r.step,
		Room: func(missing, _ int64) error { return r.spare(dir, max(missing, r.boots.wants)) },
	})
	return path, err
}

// progress logs each step, and every minute how far it is.
func (r *Runner) progress(name string) func(done, size int64, text string) {
	var last time.Time
	said := ""
	return func(done, size int64, text string) {
		if now := r.now(); text != said || now.Sub(last) > time.Minute {
			last, said = now, text
			r.log.Info("fetching the node's initial data", "from", shown(name), "step", text, "done", meter.FormatSize(done), "of", meter.FormatSize(size))
		}
	}
}

// spareBytes is what may be written into a folder so that enough stays free for others.
func (r *Runner) spareBytes(dir string) (int64, error) {
	free, err := r.free(dir)
	return int64(min(free, 1<<62)) - max(givenHeadroom, r.reserve(dir)), err //nolint:gosec // bounded
}

// unknownThreshold reports whether the operator has set how much nodeos wants free, and no config.ini shows it: the node was never started.
func (r *Runner) unknownThreshold() bool {
	c := r.cfg().Node
	if exists(filepath.Join(c.ConfigDir, "config.ini")) {
		return false
	}
	file, _ := r.cfg().Template()
	template, _ := os.ReadFile(file)
	return strings.Contains(string(template)+strings.Join(c.Args, " "), "resource-monitor-")
}

// spare returns an error if a folder's disk cannot take so many bytes.
func (r *Runner) spare(dir string, bytes int64) error {
	room, err := r.spareBytes(dir)
	if err == nil && room < bytes {
		err = r.tooSmall(dir, bytes, room)
	}
	return err
}

func (r *Runner) tooSmall(dir string, bytes, room int64) error {
	return download.NewProblem(download.ErrNoSpace,
		"free some space there; data that an earlier restore moved aside is in "+r.data(asideFolder),
		"at least %s are needed in %s, but only %s are available, since %s must stay free",
		meter.FormatSize(bytes), dir, meter.FormatSize(max(room, 0)),
		meter.FormatSize(max(givenHeadroom, r.reserve(dir)))).Because(errNoRoom)
}

// disk bounds what is unpacked by the free space. When that gets short, the space of a download is given back as far as it was read.
type disk struct {
	r    *Runner
	dir  string
	from *given
	left int64 // bytes until the next look
	used int64
}

// disk returns an error if an earlier attempt has shown that there is too little room.
func (r *Runner) disk(dir string, from *given) (*disk, error) {
	wants := r.boots.wants
	if from.fetched {
		wants -= from.size
	}
	return &disk{r: r, dir: dir, from: from}, r.spare(dir, wants)
}

// take must be called before so many bytes are written.
func (d *disk) take(bytes int64) error {
	d.used += bytes
	if d.left -= bytes; d.left >= 0 {
		return nil
	}
	d.left = 0
	room, err := d.r.spareBytes(d.dir)
	if err == nil && room < roomLook && d.from.fetched && download.Reclaim(d.from.File) == nil {
		room, err = d.r.spareBytes(d.dir)
	}
	if err != nil {
		return err
	}
	if room < bytes {
		at, _ := d.from.Seek(0, io.SeekCurrent)
		d.r.boots.wants = d.used + d.from.size - at // what is compressed does not get smaller
		return d.r.tooSmall(d.dir, d.r.boots.wants, d.used-bytes+room)
	}
	d.left = min(room, roomLook) - bytes
	return nil
}

// bootstraps is what earlier attempts at a bootstrap found out. What follows them may fail, and a download may take hours.
type bootstraps struct {
	from  config.Bootstrap
	ready string // what was unpacked
	wants int64  // the room that it takes at least, if there was too little
}

// unpacked returns what an earlier attempt has unpacked, or unpacks the file that a key of the configuration names.
func (r *Runner) unpacked(ctx context.Context, b config.Bootstrap, key, name string, unpack func() (string, error)) (string, error) {
	if r.boots.from != b {
		r.boots = bootstraps{from: b}
	}
	if r.boots.ready != "" && exists(r.boots.ready) {
		return r.boots.ready, nil
	}
	path, err := unpack()
	if err == nil {
		r.boots.ready = path
		err = os.RemoveAll(r.data(sideFolder, fetchFolder))
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", key, shown(name), hinted(err))
	}
	return path, nil
}
