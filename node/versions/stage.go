package versions

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"
	"golang.org/x/sys/unix"

	"roundtable/internal/download"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
)

// stagedName is the file in a version's folder that records its origin. Folders created by an operator have none,
// or one that names another tag.
const stagedName = ".staged.json"

// versionTimeout limits how long a binary may take to print its version.
const versionTimeout = 30 * time.Second

// Request selects a version and its source.
type Request struct {
	Tag string
	// Source is where to get the version if it is not installed: see docs/reference/nodeos-versions.md. If it is empty,
	// the version must already be installed.
	Source string
	SHA256 string // the asset's checksum, 64 hex digits; "": taken from the release or a checksum file next to the asset
	// Asset selects a release's asset: a name or a pattern for path.Match, with placeholders. If it is empty, the
	// release must have exactly one asset besides metadata files.
	Asset string
	// Binary locates nodeos in the asset: a path, or a file name to find in any folder. The default is nodeos. It is
	// ignored if the asset has a run.toml.
	Binary string
	// Checksums locates the checksum file: a URL, or a name next to the asset; {asset} is the asset's name. It must
	// agree with SHA256 and with the release's checksum. If it is empty, the usual names are tried.
	Checksums string
	TokenFile string // contains the bearer token for Source's host; "": none
	// ConnectionRetries is how many times a lost connection is retried without making progress.
	ConnectionRetries int
}

// Staged is an installed and verified version.
type Staged struct {
	Tag     string `json:"tag"`
	Version string `json:"version"`          // as reported by the binary; "" for genesis
	SHA256  string `json:"sha256,omitempty"` // the asset's checksum; "" if an operator created the folder
	By      string `json:"by,omitempty"`     // source of the checksum: "request", "release", or a checksum file's name
	Size    int64  `json:"size,omitempty"`   // size of the asset in bytes
	Source  string `json:"source,omitempty"` // source of the asset
	How     string `json:"how"`              // a How constant; HowFolder if it was already installed

	// Unchecked means that a checksum was given but could not be verified, because an operator created the folder.
	Unchecked bool `json:"-"`
}

// Resolve looks up an asset's name, size and expected checksum without downloading it. A Request with that SHA256 gets
// the same bytes on every member, or fails.
func (h *Home) Resolve(ctx context.Context, req Request) (Asset, error) {
	if err := h.check(req); err != nil {
		return Asset{}, err
	}
	c, err := h.client(req)
	if err != nil {
		return Asset{}, err
	}
	defer c.Close()
	return withVersionFallback(req, func(req Request) (Asset, error) { return h.resolve(ctx, c, req) })
}

func (h *Home) check(req Request) error {
	if err := CheckTag(req.Tag); err != nil {
		return err
	}
	if req.Tag == Genesis {
		return problem(ErrUnknown, "the manager creates it when it starts: roundtable reload", "%s is missing, and cannot be downloaded", Genesis)
	}
	if req.Source == "" {
		return problem(ErrMissing, "on that host, stage its .deb with roundtable node stage FILE, "+
			"or set upgrade.source and upgrade.auto_install (see operate.md#upgrade-nodeos); then repeat the upgrade",
			"version %s is not installed; installed versions: %s", req.Tag, h.installedTags())
	}
	_, err := parseSum(req.SHA256)
	return err
}

func (h *Home) installedTags() string {
	list, err := h.List()
	if err != nil {
		return "unknown"
	}
	tags := []string{}
	for _, l := range list {
		if l.Tag == Genesis {
			l.Tag += " (as configured)"
		}
		tags = append(tags, l.Tag)
	}
	return strings.Join(tags, ", ")
}

// Stage installs a version unless it is already there. In both cases its binary must run and report the tag. Stage does
// not affect a running node and is safe to repeat, cancel or kill: a version is installed completely or not at all,
// and downloads resume. Concurrent calls for the same tag wait. progress may be nil; it is called on Stage's goroutine
// with byte counts.
func (h *Home) Stage(ctx context.Context, req Request, progress func(done, total int64, text string)) (Staged, error) {
	if err := CheckTag(req.Tag); err != nil {
		return Staged{}, err
	}
	if progress == nil {
		progress = func(int64, int64, string) {}
	}
	if err := durable.MkdirAll(h.versions()); err != nil {
		return Staged{}, homeError(h.dir, err)
	}
	unlock, err := h.lockStage(ctx, req.Tag)
	if err != nil {
		return Staged{}, err
	}
	defer unlock()
	if _, err := os.Lstat(h.folder(req.Tag)); err == nil {
		s, err := h.checkInstalled(ctx, req)
		if err == nil { // an earlier run may have been killed before cleaning up
			h.discard(req.Tag)
		}
		return s, err
	}
	if err := h.check(req); err != nil {
		return Staged{}, h.suggestTag(req.Tag, err)
	}
	s, err := withVersionFallback(req, func(req Request) (Staged, error) {
		return h.install(ctx, req, report(progress).throttled())
	})
	return s, h.suggestTag(req.Tag, err)
}

// suggestTag adds to the hint for a missing version if its tag may just lack the "v" of nodeos' releases.
func (h *Home) suggestTag(tag string, err error) error {
	missing, isProblem := errors.AsType[*Problem](err)
	startsWithDigit := tag[0] >= '0' && tag[0] <= '9'
	if !isProblem || !errors.Is(err, ErrMissing) || !startsWithDigit {
		return err
	}
	suggestion := *missing
	suggestion.Hint = "did you mean v" + tag + "?"
	if _, err := os.Lstat(h.folder("v" + tag)); err != nil {
		suggestion.Hint += " If not: " + missing.Hint
	}
	return &suggestion
}

// checkInstalled is Stage for a version that is already installed.
func (h *Home) checkInstalled(ctx context.Context, req Request) (Staged, error) {
	v, err := h.Load(req.Tag)
	if err != nil {
		return Staged{}, err
	}
	var s Staged
	want, err := parseSum(req.SHA256)
	if err != nil {
		return s, err
	}
	if s, err = readOrigin(v); err != nil {
		return s, err
	}
	if want != "" && s.SHA256 != "" && want != s.SHA256 {
		return s, problem(ErrChecksum,
			"if the new checksum is right, remove the version and stage it again: rm -r "+hint.Quote(v.Dir),
			"version %s was installed from an asset with SHA-256 %s, but %s was requested", req.Tag, s.SHA256, want)
	}
	s.How = HowFolder
	s.Unchecked = want != "" && s.SHA256 == ""
	if s.Unchecked {
		name := filepath.Join(v.Dir, stagedName)
		if _, err := readSmall(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return s, problem(ErrHome, "make the file readable, or remove the version's folder and stage it again",
				"cannot compare the checksum with %s", name).Because(err)
		}
	}
	if v.Binary != "" {
		s.Version, err = h.queryVersion(ctx, v.Binary, req.Tag)
	}
	return s, err
}

// Origin returns the origin of an installed version, or only its tag if an operator created the folder. It returns
// ErrUnknown if the version is not installed.
func (h *Home) Origin(tag string) (Staged, error) {
	v, err := h.Load(tag)
	if err != nil {
		return Staged{}, err
	}
	return readOrigin(v)
}

func readOrigin(v Version) (Staged, error) {
	s, _, err := readNote(v)
	return s, err
}

// readNote reads a version's origin. downloaded is false if an operator created the folder, perhaps as a copy of a
// download.
func readNote(v Version) (s Staged, downloaded bool, err error) {
	own := Staged{Tag: v.Tag, How: HowFolder}
	name := filepath.Join(v.Dir, stagedName)
	text, err := readSmall(name)
	if err != nil {
		return own, false, nil //nolint:nilerr // there is no note
	}
	s = own
	if err := json.Unmarshal(text, &s); err != nil {
		return own, false, problem(ErrHome, "remove the version's folder and stage it again", "%s", name).Because(err)
	}
	if s.Tag != v.Tag {
		return own, false, nil
	}
	return s, true, nil
}

// queryVersion queries a binary's version, which must match the tag; genesis may have any version.
func (h *Home) queryVersion(ctx context.Context, binary, tag string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	reported, err := h.cfg.Version(ctx, binary)
	for range 20 {
		if !errors.Is(err, unix.ETXTBSY) {
			break
		}
		// A process forked while the binary was being written keeps it open until it execs: golang.org/issue/22315.
		if err := download.Pause(ctx, lockPollInterval); err != nil {
			return "", err
		}
		reported, err = h.cfg.Version(ctx, binary)
	}
	switch {
	case err != nil && errors.Is(ctx.Err(), context.Canceled):
		return "", ctx.Err()
	case err != nil:
		return "", problem(ErrBinary, "is it for this machine ("+h.cfg.OS+"/"+h.cfg.Arch+"), with its libraries installed? Try: "+binary+" --version", "%s of version %s reported no version", binary, tag).Because(err)
	case tag != Genesis && !sameVersion(reported, tag):
		return reported, problem(ErrLies, mismatchHint(reported, tag), "%s of version %s reports version %.80q", binary, tag,
			reported)
	}
	return strings.TrimSpace(reported), nil
}

func (h *Home) discard(tag string) {
	download.Discard(h.downloads(tag))
	h.step("discard the download")
}

// report receives a step's progress in bytes. The total is 0 if unknown.
type report func(done, total int64, text string)

// throttled limits a report to about 200 calls per step.
func (r report) throttled() report {
	var last int64
	text := ""
	return func(done, total int64, t string) {
		newStep := t != text || done < last
		finished := total > 0 && done >= total
		advanced := done-last >= max(total/200, 256<<10)
		if newStep || finished || advanced {
			last = done
			text = t
			r(done, total, t)
		}
	}
}

// install downloads, unpacks and checks a version in a staging folder, and then renames it.
func (h *Home) install(ctx context.Context, req Request, report report) (s Staged, err error) {
	c, err := h.client(req)
	if err != nil {
		return s, err
	}
	defer c.Close()
	report(0, 0, "looking it up")
	asset, err := h.resolve(ctx, c, req)
	if err != nil {
		return s, err
	}
	archive, size, err := c.Fetch(ctx, download.File{
		Request: asset.request(), SHA256: asset.SHA256, By: asset.By, Dir: h.downloads(req.Tag), Most: h.limits.asset, Report: report, Step: h.step,
		Room: func(missing, size int64) error {
			return h.checkSpace("fetching "+asset.Source, missing+estimateUnpackedSize(size))
		},
	})
	if err != nil {
		return s, err
	}
	s = Staged{Tag: req.Tag, SHA256: asset.SHA256, By: asset.By, Size: size, Source: asset.Source, How: asset.How}
	staging := h.staging(req.Tag)
	defer func() {
		if err != nil && ctx.Err() == nil {
			h.discard(req.Tag) // the same bytes would fail again, and they take up space
		}
		if removeErr := os.RemoveAll(staging); err == nil && removeErr != nil {
			err = homeError(staging, removeErr)
		}
		h.step("remove the staging folder")
	}()
	if err := os.RemoveAll(staging); err != nil {
		return s, homeError(staging, err)
	}
	h.step("remove the staging folder")
	dir, err := h.unpack(ctx, archive, size, staging, req, report)
	if err != nil {
		return s, err
	}
	if err := h.verifyStaged(ctx, dir, req, &s); err != nil {
		return s, err
	}
	if err := h.publish(dir, req.Tag); err != nil {
		return s, err
	}
	h.discard(req.Tag)
	report(size, size, "staged")
	return s, nil
}

// unpack checks the whole archive first, so that nothing is written if it is unsafe or space is short. It returns
// the folder that will become the version's folder.
func (h *Home) unpack(
	ctx context.Context, archive string, size int64, staging string, req Request, report report,
) (dir string, err error) {
	f, err := os.Open(archive)
	if err != nil {
		return "", homeError(archive, err)
	}
	defer f.Close()
	bare := cmp.Or(req.Binary, "nodeos")
	dryRun := newTree(ctx, h.limits, size, nil, h.step, func(n int64) { report(n, 0, "checking the archive") })
	if err := asProblem(walk(f, size, bare, dryRun.visit), archive); err != nil {
		return "", err
	}
	if err := h.checkSpace("unpacking "+req.Tag, dryRun.total); err != nil {
		return "", err
	}
	if err := os.Mkdir(staging, 0o755); err != nil {
		return "", homeError(staging, err)
	}
	h.step("make the staging folder")
	root, err := os.OpenRoot(staging)
	if err != nil {
		return "", homeError(staging, err)
	}
	defer func() { _ = root.Close() }()
	t := newTree(ctx, h.limits, size, root, h.step, func(n int64) { report(n, dryRun.total, "unpacking") })
	if err := asProblem(walk(f, size, bare, t.visit), staging); err != nil {
		return "", err
	}
	if err := asProblem(t.finish(), staging); err != nil {
		return "", err
	}
	binary, notFound := t.binary(bare)
	if notFound == nil {
		if err := root.Chmod(binary, 0o755); err != nil { // a .zip may lack the executable bit
			return "", homeError(binary, err)
		}
		h.step("chmod the binary")
	}
	if folder := t.versionFolder(bare); folder != "" {
		junk, err := t.junkBeside(folder)
		for _, name := range junk {
			h.cfg.Log.Info("passing over a file of the archive that is not part of the version", "tag", req.Tag, "file", name)
		}
		return filepath.Join(staging, folder), err
	}
	if notFound != nil {
		return "", notFound
	}
	return staging, h.writeRun(staging, req.Tag, binary)
}

// asProblem returns a context's error unwrapped, and any other error, such as a full disk, as a *Problem.
func asProblem(err error, where string) error {
	var p *Problem
	switch {
	case err == nil, errors.As(err, &p):
		return err
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, context.DeadlineExceeded):
		return context.DeadlineExceeded
	}
	return homeError(where, err)
}

// writeRun writes the run.toml for an asset without one.
func (h *Home) writeRun(dir, tag, binary string) error {
	var r struct {
		Name string `toml:"name"`
		Node struct {
			Binary string `toml:"binary"`
		} `toml:"node"`
	}
	r.Name = tag
	r.Node.Binary = binary
	text, err := toml.Marshal(r)
	if err == nil {
		err = durable.Write(filepath.Join(dir, runName),
			append([]byte("# Written by roundtable: the asset had no run.toml.\n"), text...))
	}
	if err != nil {
		return homeError(dir, err)
	}
	h.step("write run.toml")
	return nil
}

// verifyStaged checks the unpacked files and records their origin.
func (h *Home) verifyStaged(ctx context.Context, dir string, req Request, s *Staged) error {
	v, err := load(dir, req.Tag)
	if err != nil {
		return err
	}
	if v.Binary == "" {
		return problem(ErrNoBinary, "set node.binary in run.toml", "the archive's run.toml specifies no binary")
	}
	if s.Version, err = h.queryVersion(ctx, v.Binary, req.Tag); err != nil {
		return err
	}
	if err := durable.Save(filepath.Join(dir, stagedName), s); err != nil {
		return homeError(dir, err)
	}
	h.step("note where it came from")
	return nil
}

func (h *Home) publish(dir, tag string) error {
	unlock, err := h.lock()
	if err != nil {
		return err
	}
	defer unlock()
	if err := durable.Sync(filepath.Dir(dir)); err != nil {
		return homeError(dir, err)
	}
	h.step("sync the staging folder's names")
	if err := os.Rename(dir, h.folder(tag)); err != nil {
		return homeError(h.folder(tag), err)
	}
	h.step("rename to " + tag)
	if err := durable.Sync(h.versions()); err != nil {
		return homeError(h.versions(), err)
	}
	h.step("sync versions")
	return nil
}
