package versions

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"roundtable/internal/textutil"
	"roundtable/internal/writeback"
)

// Limits for names, in bytes.
const (
	maxName          = 1024
	maxNameComponent = 255
)

// limits are the maximum sizes of an asset and its contents.
type limits struct {
	asset    int64 // download size in bytes
	unpacked int64 // unpacked size in bytes
	ratio    int64 // compression ratio; checked only once more than slack bytes are unpacked
	slack    int64
	entries  int
}

var defaultLimits = limits{asset: 4 << 30, unpacked: 16 << 30, ratio: 100, slack: 64 << 20, entries: 20_000}

const unsafeHint = "nothing was unpacked; do not use this asset, and find out where it comes from"

// errInterrupted wraps a context's error while an archive is read.
var errInterrupted = errors.New("interrupted")

func refuse(format string, args ...any) error { return problem(ErrUnsafe, unsafeHint, format, args...) }

type entryType int

const (
	entryAbsent  entryType = iota
	entryImplied           // a folder without its own entry, implied by other names
	entryFolder
	entryFile
	entrySymlink
)

// tree checks an archive entry by entry and, if root is set, unpacks it there. All writes go through root, which the OS
// confines to its folder even if a check misses something.
type tree struct {
	ctx    context.Context
	limits limits
	packed int64 // size of the archive
	root   *os.Root
	step   func(op string)
	report func(bytes int64)

	seen       map[string]entryType
	files      []string // regular files including hard links, in order
	executable map[string]bool
	links      []string
	total      int64
	entries    int
}

func newTree(ctx context.Context, l limits, packed int64, root *os.Root, step func(string), report func(int64)) *tree {
	return &tree{ctx: ctx, limits: l, packed: packed, root: root, step: step, report: report,
		seen: map[string]entryType{".": entryImplied}, executable: map[string]bool{}}
}

// cleanName converts a name in an archive to a path below its root, "." for the root itself. It refuses names that
// could lead elsewhere or could not be shown to an operator.
func cleanName(name string) (string, error) {
	switch {
	case name == "" || len(name) > maxName:
		return "", refuse("the archive has a name that is empty or too long (%d bytes)", len(name))
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return "", refuse("the name %.200q in the archive cannot be printed", name)
	case strings.ContainsAny(name, `\`):
		return "", refuse("the name %.200q in the archive has a backslash", name)
	case name[0] == '/':
		return "", refuse("%.200q in the archive is an absolute path", name)
	}
	var parts []string
	for part := range strings.SplitSeq(name, "/") {
		switch {
		case part == "..":
			return "", refuse("%.200q in the archive points outside it", name)
		case len(part) > maxNameComponent:
			return "", refuse("the archive has a path component that is too long (%d bytes)", len(part))
		case part != "" && part != ".":
			parts = append(parts, part)
		}
	}
	if len(parts) == 0 {
		return ".", nil
	}
	return strings.Join(parts, "/"), nil
}

// linkTarget resolves a symbolic link's target, relative to the root. Any ".." must come first and must not leave the
// root. None of a link's parent folders is itself a link, so the target stays inside the root even if it passes through
// other links.
func linkTarget(at, target string) (string, error) {
	if target == "" || len(target) > maxName || target[0] == '/' || strings.ContainsAny(target, "\\\x00") {
		return "", refuse("the link %.200q in the archive points to %.200q", at, target)
	}
	to := path.Dir(at)
	down := false
	for part := range strings.SplitSeq(target, "/") {
		switch part {
		case "", ".":
		case "..":
			if down || to == "." {
				return "", refuse("the link %.200q in the archive points outside it: %.200q", at, target)
			}
			to = path.Dir(to)
		default:
			to = path.Join(to, part)
			down = true
		}
	}
	return to, nil
}

func (t *tree) visit(e entry) error {
	if t.ctx.Err() != nil {
		return errors.Join(errInterrupted, t.ctx.Err())
	}
	t.entries++
	if t.entries > t.limits.entries {
		return refuse("the archive has more than %d entries", t.limits.entries)
	}
	name, err := cleanName(e.name)
	if err != nil {
		return err
	}
	if !e.mode.IsDir() && e.mode&(fs.ModeSetuid|fs.ModeSetgid) != 0 { // a folder's mode is never applied
		return refuse("%.200q in the archive is setuid or setgid", name)
	}
	if name == "." {
		if !e.mode.IsDir() {
			return refuse("the archive's root entry is not a folder")
		}
		return nil
	}
	if err := t.makeParents(name); err != nil {
		return err
	}
	was := t.seen[name]
	if was != entryAbsent && (!e.mode.IsDir() || (was != entryImplied && was != entryFolder)) {
		return refuse("%.200q is in the archive twice", name)
	}
	switch {
	case e.hard:
		return t.hardlink(name, e.link)
	case e.mode.Type() == fs.ModeSymlink:
		return t.symlink(name, e.link)
	case e.mode.IsDir():
		t.seen[name] = entryFolder
		return t.mkdir(name)
	case e.mode.IsRegular():
		return t.file(name, e)
	}
	return refuse("%.200q in the archive is neither a file, a folder nor a link", name)
}

// makeParents creates a name's parent folders, and refuses a parent that is not a folder.
func (t *tree) makeParents(name string) error {
	dir := path.Dir(name)
	if dir == "." {
		return nil
	}
	if err := t.makeParents(dir); err != nil {
		return err
	}
	switch t.seen[dir] {
	case entryFile, entrySymlink:
		return refuse("%.200q in the archive has a parent that is not a folder", name)
	case entryAbsent:
		t.seen[dir] = entryImplied
		return t.mkdir(dir)
	}
	return nil
}

func (t *tree) mkdir(name string) error {
	if t.root == nil {
		return nil
	}
	if err := t.root.Mkdir(name, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	t.step("unpack a folder")
	return nil
}

func (t *tree) symlink(name, target string) error {
	if _, err := linkTarget(name, target); err != nil {
		return err
	}
	t.seen[name] = entrySymlink
	t.links = append(t.links, name)
	if t.root == nil {
		return nil
	}
	if err := t.root.Symlink(target, name); err != nil {
		return err
	}
	t.step("unpack a link")
	return nil
}

func (t *tree) hardlink(name, target string) error {
	to, err := cleanName(target)
	if err != nil {
		return err
	}
	if t.seen[to] != entryFile {
		return refuse("%.200q in the archive is a hard link to %.200q, which is not an earlier file", name, target)
	}
	t.seen[name] = entryFile
	t.files = append(t.files, name)
	t.executable[name] = t.executable[to]
	if t.root == nil {
		return nil
	}
	if err := t.root.Link(to, name); err != nil {
		return err
	}
	t.step("unpack a hard link")
	return nil
}

// file checks and unpacks a regular file. It counts the actual bytes, not the size in the header.
func (t *tree) file(name string, e entry) (err error) {
	t.seen[name] = entryFile
	t.files = append(t.files, name)
	mode := fs.FileMode(0o644)
	if e.mode&0o111 != 0 {
		mode = 0o755
		t.executable[name] = true
	}
	to := io.Discard
	if t.root != nil {
		f, openErr := t.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
		if openErr != nil {
			return openErr
		}
		defer func() {
			if err == nil {
				err = f.Chmod(mode) // regardless of the umask
			}
			if err == nil {
				err = f.Sync()
			}
			err = cmp.Or(err, f.Close())
			t.step("unpack a file")
		}()
		to = writeback.To(f)
	}
	buffer := make([]byte, 128<<10)
	for {
		if t.ctx.Err() != nil {
			return errors.Join(errInterrupted, t.ctx.Err())
		}
		n, err := e.body.Read(buffer)
		t.total += int64(n)
		if t.total > t.limits.unpacked || (t.total > t.limits.slack && t.total/t.limits.ratio > t.packed) {
			return refuse("the archive of %s unpacks to more than %s: it looks like a decompression bomb", textutil.FormatSize(t.packed), textutil.FormatSize(t.total))
		}
		if n > 0 {
			t.report(t.total)
			if _, err := to.Write(buffer[:n]); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return damagedArchive(err)
		}
	}
}

// finish performs the checks that need all entries, and syncs the folders.
func (t *tree) finish() error {
	if t.root == nil {
		return nil
	}
	for _, l := range t.links {
		if _, err := t.root.Stat(l); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return refuse("the link %.200q in the archive points outside it: %v", l, err)
		}
	}
	for name, kind := range t.seen {
		if kind != entryFolder && kind != entryImplied {
			continue
		}
		d, err := t.root.Open(name)
		if err != nil {
			return err
		}
		err = d.Sync()
		_ = d.Close()
		if err != nil {
			return err
		}
	}
	t.step("sync the folders")
	return nil
}
