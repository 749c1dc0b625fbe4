package running

import (
	"path/filepath"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
)

// mapping translates paths in a process's mount namespace to host paths. It is nil if no translation is needed.
type mapping []struct{ inner, outer string } // outer is "" if there is no host path

// mounts builds a process's mapping by comparing its mounts with ours.
func (p Proc) mounts(pid int) mapping {
	if p.link(pid, "ns/mnt") == p.link(0, "ns/mnt") {
		return nil
	}
	host := p.ownMounts()
	theirs, _ := nodefiles.ReadMounts(p.path(pid, "mountinfo")) // if unreadable, no path maps to the host
	all := mapping{}
	for _, m := range theirs {
		outer := ""
		for _, h := range host {
			rest, inside := within(m.Root, h.Root)
			if h.Device != m.Device || !inside || (m.Type == "overlay" && h.Point != "/") { // a container's own layer
				continue
			}
			outer = filepath.Join(h.Point, rest)
			break
		}
		all = append(all, struct{ inner, outer string }{m.Point, outer})
	}
	return all
}

// ownMounts returns the mounts of this process; none if they cannot be read.
func (p Proc) ownMounts() nodefiles.Mounts {
	all, _ := nodefiles.ReadMounts(filepath.Join(string(p), "self", "mountinfo"))
	return all
}

// Mount returns the mount point of a host path, and whether its file system is kept in memory.
// The point is "" if the mounts cannot be read.
func (p Proc) Mount(path string) (point string, volatile bool) {
	m, _ := p.ownMounts().Of(path)
	return m.Point, m.InMemory()
}

// followLinks replaces each link in a path of the process whose root folder is root. The kernel would look for an
// absolute link's target on the host instead. A part that cannot be read as a link stays as it is.
func followLinks(root, path string) string {
	resolved, _ := fsutil.FollowLinks(root, path, nil)
	return resolved
}

// within returns path relative to dir, and whether it is inside dir.
func within(path, dir string) (rest string, inside bool) {
	if path == dir || dir == "/" {
		return strings.TrimPrefix(path, dir), true
	}
	return strings.CutPrefix(path, dir+"/")
}

// onHost returns the host path of a process's file, or "" if the file does not outlive its container.
func (m mapping) onHost(path string) string {
	if m == nil {
		return path
	}
	longest := -1
	found := ""
	for _, one := range m {
		if rest, inside := within(path, one.inner); inside && len(one.inner) >= longest {
			longest = len(one.inner)
			found = ""
			if one.outer != "" {
				found = filepath.Join(one.outer, rest)
			}
		}
	}
	return found
}
