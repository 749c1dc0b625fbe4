package versions

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/download"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
)

// File names in a home.
const (
	versionsName  = "versions"
	currentName   = "current"
	downloadsName = "downloads"

	stagingPrefix  = ".staging-"    // versions/.staging-<tag>: not complete yet
	removedPrefix  = ".removed-"    // versions/.removed-<tag>: being deleted
	tempLinkPrefix = ".fresh-"      // versions/.fresh-<tag>: a link to another folder, not yet renamed
	tempLinkName   = ".current.new" // temporary name of a new `current` link
)

// genesisText is the genesis version's run.toml.
const genesisText = `# The version that is there from the start. Unless a binary is set here, it uses config.toml's node.path.
# Every other version has a folder like this one, with its binaries: see docs/reference/nodeos-versions.md.
name = "genesis"

# [node]
# binary = "nodeos"        # relative to this folder, or absolute
# args = []                # after those of config.toml
# config = "overlay.ini"   # lines of config.ini, overriding node.config_template
`

// Config configures a Home.
type Config struct {
	Dir string // the manager's home; it must exist
	// Version queries a binary's version: "v1.2.2", with or without a commit. It returns when ctx ends.
	Version func(ctx context.Context, path string) (string, error)

	// The remaining fields are optional.

	Transport *http.Transport                  // nil: a copy of http.DefaultTransport
	Free      func(dir string) (uint64, error) // bytes available to this user on a folder's file system; nil: statfs
	// Reserved returns the bytes to keep free on a folder's disk; at least 64 MiB is always kept. It may be nil.
	Reserved func(dir string) uint64
	Stall    time.Duration // a download without data for this long is aborted; 0 = 30 s
	OS, Arch string        // values for {os} and {arch}; "" = this machine's
	Release  string        // base URL of the API for github.com/OWNER/REPO; "": https://api.github.com
	Log      *slog.Logger  // nil: nothing is logged
}

// Home manages the versions in a manager's home. It is safe for concurrent use, even across processes: every change
// takes a lock.
type Home struct {
	cfg    Config
	dir    string
	step   func(op string)                                  // called after each file change; a crash point for tests
	pause  func(ctx context.Context, d time.Duration) error // waits between two attempts
	limits limits
}

// Open returns the Home of a folder. It writes nothing; Ensure creates the files.
func Open(cfg Config) (*Home, error) {
	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		return nil, problem(ErrHome, "use an absolute path for the home", "home %s", cfg.Dir).Because(err)
	}
	if cfg.Version == nil {
		return nil, problem(ErrHome, "this is a bug in Roundtable", "Config.Version is not set")
	}
	if cfg.Transport == nil {
		if t, ok := http.DefaultTransport.(*http.Transport); ok {
			cfg.Transport = t
		}
	}
	if cfg.Free == nil {
		cfg.Free = fsutil.Available
	}
	if cfg.Reserved == nil {
		cfg.Reserved = func(string) uint64 { return 0 }
	}
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	cfg.Stall = cmp.Or(cfg.Stall, 30*time.Second)
	cfg.OS = cmp.Or(cfg.OS, runtime.GOOS)
	cfg.Arch = cmp.Or(cfg.Arch, runtime.GOARCH)
	cfg.Release = cmp.Or(cfg.Release, "https://api.github.com")
	return &Home{cfg: cfg, dir: dir, step: func(string) {}, pause: download.Pause, limits: defaultLimits}, nil
}

func (h *Home) versions() string          { return filepath.Join(h.dir, versionsName) }
func (h *Home) folder(tag string) string  { return filepath.Join(h.dir, versionsName, tag) }
func (h *Home) link() string              { return filepath.Join(h.dir, currentName) }
func (h *Home) downloads(t string) string { return filepath.Join(h.dir, downloadsName, t) }
func (h *Home) staging(tag string) string { return h.folder(stagingPrefix + tag) }

// Ensure creates versions/genesis with its run.toml, and `current` pointing to genesis, if they are missing. It is
// idempotent and safe to interrupt at any point. It removes a killed process's leftovers, except downloads, which
// resume.
//
// It repairs the link only if it is missing. A link that dangles or points to a broken version was set by Switch or
// an operator, and replacing it with genesis would run an older nodeos on newer data. In that case Ensure succeeds,
// Current reports the problem, and the caller fixes it with Switch, using the version in the replicated state. If
// `current` is not a link, Switch cannot replace it, and an operator must remove it.
func (h *Home) Ensure() error {
	if err := durable.MkdirAll(h.versions()); err != nil {
		return homeError(h.dir, err)
	}
	h.step("mkdir versions")
	unlock, err := h.lock()
	if err != nil {
		return err
	}
	defer unlock()
	if err := durable.Create(filepath.Join(h.folder(Genesis), runName), []byte(genesisText)); err != nil && !errors.Is(err, fs.ErrExist) {
		return homeError(h.folder(Genesis), err)
	}
	h.step("create genesis/run.toml")
	if err := durable.Sync(h.versions()); err != nil {
		return homeError(h.versions(), err)
	}
	h.step("sync versions")
	if err := h.removeLeftovers(); err != nil {
		return err
	}
	if _, err := os.Lstat(h.link()); errors.Is(err, fs.ErrNotExist) {
		return h.swap(Genesis)
	} else if err != nil {
		return homeError(h.link(), err)
	}
	return nil
}

// removeLeftovers cleans up after killed processes. It skips folders that a running process has locked.
func (h *Home) removeLeftovers() error {
	entries, err := os.ReadDir(h.versions())
	if err != nil {
		return homeError(h.versions(), err)
	}
	var leftovers []string
	for _, e := range entries {
		if tag, ok := strings.CutPrefix(e.Name(), stagingPrefix); ok && CheckTag(tag) == nil {
			unlock, err := h.tryLockStage(tag)
			if err != nil {
				return err
			}
			if unlock == nil {
				continue // another process is staging it
			}
			err = os.RemoveAll(h.folder(e.Name()))
			unlock()
			if err != nil {
				return homeError(h.folder(e.Name()), err)
			}
			h.step("remove " + e.Name())
		}
		if strings.HasPrefix(e.Name(), removedPrefix) || strings.HasPrefix(e.Name(), tempLinkPrefix) {
			leftovers = append(leftovers, h.folder(e.Name()))
		}
	}
	if _, err := os.Lstat(filepath.Join(h.dir, tempLinkName)); err == nil {
		leftovers = append(leftovers, filepath.Join(h.dir, tempLinkName))
	}
	temporary := fsutil.Glob(h.folder(Genesis), "."+runName+".*") // files of durable.Create
	leftovers = append(leftovers, temporary...)
	for _, path := range leftovers {
		if err := os.RemoveAll(path); err != nil {
			return homeError(path, err)
		}
		h.step("remove " + filepath.Base(path))
	}
	return nil
}

// Current returns the version that `current` points to, checked as by Load. It returns ErrCurrent if the link is
// missing, dangling, or points outside this home's versions. Even then, the result has the Tag if the link names one.
func (h *Home) Current() (Version, error) {
	tag, err := h.current()
	if err != nil {
		return Version{}, err
	}
	v, err := h.Load(tag)
	if errors.Is(err, ErrUnknown) {
		return v, h.danglingError(tag)
	}
	return v, err
}

// current returns the tag in the link, even if that version does not exist.
func (h *Home) current() (string, error) {
	target, err := os.Readlink(h.link())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", problem(ErrCurrent, h.relinkHint(), "%s is missing; it selects the version to run", h.link())
	case errors.Is(err, unix.EINVAL):
		return "", problem(ErrCurrent, "copying may have dereferenced it; move it away and restart, or "+h.relinkHint(),
			"%s is not a symbolic link", h.link())
	case err != nil:
		return "", homeError(h.link(), err)
	}
	full := filepath.Clean(target)
	if !filepath.IsAbs(full) {
		full = filepath.Join(h.dir, target)
	}
	tag := filepath.Base(full)
	if !sameFolder(filepath.Dir(full), h.versions()) || CheckTag(tag) != nil {
		return "", problem(ErrCurrent, h.relinkHint(), "%s points to %s, which is not a version in %s", h.link(), target,
			h.versions())
	}
	return tag, nil
}

func (h *Home) danglingError(tag string) error {
	return problem(ErrCurrent, h.relinkHint(), "%s points to %s, which does not exist", h.link(), h.folder(tag))
}

// sameFolder compares folders with all links in their paths resolved. On error it returns false, and a link to that
// folder is reported as broken.
func sameFolder(a, b string) bool {
	if a == b {
		return true
	}
	x, err := os.Stat(a)
	if err != nil {
		return false
	}
	y, err := os.Stat(b)
	return err == nil && os.SameFile(x, y)
}

func (h *Home) relinkHint() string {
	return "link it to the version that was running: ln -sfn versions/TAG " + hint.Quote(h.link())
}

// Load reads an installed version and checks the files that its run.toml names, without running anything. It returns
// ErrUnknown if there is no such version.
func (h *Home) Load(tag string) (Version, error) {
	if err := CheckTag(tag); err != nil {
		return Version{}, err
	}
	return load(h.folder(tag), tag)
}

// Listed is an installed version, as returned by List.
type Listed struct {
	Version
	Current bool
	Err     error // why it cannot run, nil if it can
}

// List returns the installed versions, genesis first, the others by tag.
func (h *Home) List() ([]Listed, error) {
	entries, err := os.ReadDir(h.versions())
	if err != nil {
		return nil, homeError(h.versions(), err)
	}
	current, _ := h.current() // if the link is broken, no version is current
	var all []Listed
	for _, e := range entries {
		if CheckTag(e.Name()) != nil || e.Type().IsRegular() {
			continue
		}
		l := Listed{Current: e.Name() == current}
		l.Version, l.Err = h.Load(e.Name())
		all = append(all, l)
	}
	slices.SortStableFunc(all, func(a, b Listed) int {
		switch {
		case a.Tag == Genesis:
			return -1
		case b.Tag == Genesis:
			return 1
		}
		return strings.Compare(a.Tag, b.Tag)
	})
	return all, nil
}

// Remove deletes a version. It returns ErrInUse for genesis and the current version, and for every version while the
// link is broken, because the current one is then unknown.
func (h *Home) Remove(tag string) error {
	if err := CheckTag(tag); err != nil {
		return err
	}
	unlock, err := h.lock()
	if err != nil {
		return err
	}
	defer unlock()
	current, err := h.current()
	if err == nil {
		if _, statErr := os.Stat(h.folder(current)); statErr != nil {
			err = h.danglingError(current)
		}
	}
	switch {
	case err != nil:
		return problem(ErrInUse, Hint(err), "cannot remove a version while the current one is unknown").Because(err)
	case tag == current:
		return problem(ErrInUse, "upgrade to another version first", "%s is the current version", tag)
	case tag == Genesis:
		return problem(ErrInUse, "it takes up no space", "%s cannot be removed: a home falls back to it if its link is lost", tag)
	}
	if _, err := os.Lstat(h.folder(tag)); errors.Is(err, fs.ErrNotExist) {
		return problem(ErrUnknown, "list the installed versions: ls "+hint.Quote(h.versions()), "there is no version %s", tag)
	}
	gone := h.folder(removedPrefix + tag)
	if err := os.RemoveAll(gone); err != nil {
		return homeError(gone, err)
	}
	h.step("remove " + filepath.Base(gone))
	if err := os.Rename(h.folder(tag), gone); err != nil { // atomic: a partial version is never visible
		return homeError(h.folder(tag), err)
	}
	h.step("rename " + tag)
	if err := durable.Sync(h.versions()); err != nil {
		return homeError(h.versions(), err)
	}
	h.step("sync versions")
	if err := os.RemoveAll(gone); err != nil {
		return homeError(gone, err)
	}
	h.step("remove " + filepath.Base(gone))
	return nil
}

// Switch makes a version the current one. It checks the version as Load does and changes nothing if that fails.
// `current` always points to either the old or the new version, and after a successful return the change is on disk.
func (h *Home) Switch(tag string) error {
	if _, err := h.Load(tag); err != nil {
		return err
	}
	if err := durable.MkdirAll(h.versions()); err != nil {
		return homeError(h.dir, err)
	}
	unlock, err := h.lock()
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := os.Stat(h.folder(tag)); err != nil { // Remove may have deleted it in the meantime
		return problem(ErrUnknown, "stage it again", "the version %s was removed", tag)
	}
	return h.swap(tag)
}

// swap points `current` to a version. The caller holds the lock. The link is relative, because a home may be moved or
// mounted elsewhere.
func (h *Home) swap(tag string) error {
	tempLink := filepath.Join(h.dir, tempLinkName)
	if err := os.Remove(tempLink); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return homeError(tempLink, err)
	}
	h.step("remove " + tempLinkName)
	if err := os.Symlink(filepath.Join(versionsName, tag), tempLink); err != nil {
		return homeError(tempLink, err)
	}
	h.step("symlink " + tempLinkName)
	if err := os.Rename(tempLink, h.link()); err != nil {
		_ = os.Remove(tempLink)
		if info, statErr := os.Lstat(h.link()); statErr == nil && info.IsDir() {
			return problem(ErrCurrent, "copying may have dereferenced it; move it away and restart", "%s is a folder, not a symbolic link", h.link())
		}
		return homeError(h.link(), err)
	}
	h.step("rename " + tempLinkName)
	if err := durable.Sync(h.dir); err != nil {
		return homeError(h.dir, err)
	}
	h.step("sync home")
	return nil
}
