package nodefiles

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// Device identifies the file system that a path is on, or would be on if it were created. Links are followed.
// Files can only be renamed within one mount, and a device may have several: see [Mounts.Of].
func Device(path string) (uint64, error) { return device(fsutil.NearestExisting(path)) }

// SameDevice reports whether two paths exist and are on one file system.
func SameDevice(a, b string) bool {
	first, errA := device(a)
	second, errB := device(b)
	return errA == nil && errB == nil && first == second
}

func device(path string) (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return st.Dev, nil
}

// Mount is a line of a mountinfo file.
type Mount struct {
	Device string // major:minor
	Root   string // the folder of the file system that is mounted
	Point  string // where it appears
	Type   string // such as "ext4"

	ReadOnly bool
}

// InMemory reports whether the mount's files are lost at a reboot.
func (m Mount) InMemory() bool {
	return m.Type == "tmpfs" || m.Type == "ramfs" || m.Type == "hugetlbfs"
}

// Mounts are the mounts of a process, in the kernel's order.
type Mounts []Mount

// OwnMountInfo is the mountinfo file of this process.
const OwnMountInfo = "/proc/self/mountinfo"

// ReadMounts parses a mountinfo file.
func ReadMounts(file string) (Mounts, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	var all Mounts
	for line := range strings.Lines(string(text)) {
		before, after, _ := strings.Cut(line, " - ")
		if f, source := strings.Fields(before), strings.Fields(after); len(f) >= 5 && len(source) > 0 {
			readOnly := len(f) > 5 && strings.HasPrefix(f[5]+",", "ro,")
			all = append(all, Mount{
				Device: f[2], Root: unescape(f[3]), Point: unescape(f[4]), Type: source[0], ReadOnly: readOnly,
			})
		}
	}
	return all, nil
}

// Of returns the mount that contains a path, which must be absolute and resolved: see [Resolve].
func (all Mounts) Of(path string) (mount Mount, found bool) {
	for _, m := range all {
		// a later mount hides an earlier one
		if fsutil.InsideByName(m.Point, path) && len(m.Point) >= len(mount.Point) {
			mount = m
			found = true
		}
	}
	return mount, found
}

// PointOf returns where the file system that holds a path is mounted. Unlike Of, it ignores a folder bind-mounted onto
// itself, which systemd does for a service's writable paths.
func (all Mounts) PointOf(path string) (point string, found bool) {
	mount, found := all.Of(path)
	for _, outer := range all {
		inside, _ := filepath.Rel(outer.Point, mount.Point) // both are absolute
		sameFolder := outer.Device == mount.Device && filepath.Join(outer.Root, inside) == mount.Root
		if sameFolder && fsutil.InsideByName(outer.Point, mount.Point) {
			mount = outer
		}
	}
	return mount.Point, found
}
