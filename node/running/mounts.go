package running

import (
	"os"
	"path/filepath"
	"strings"
)

// mount is a line of mountinfo: a folder of a file system, and where it is seen.
type mount struct{ device, root, at, kind string }

// mapping leads from the paths of a process with mounts of its own to those of this host; nil where they are the same.
type mapping []struct{ inner, outer string } // "" as outer: nowhere

// mounts compares the mounts of a process with ours.
func (p Proc) mounts(pid int) mapping {
	if p.link(pid, "ns/mnt") == p.link(0, "ns/mnt") {
		return nil
	}
	host := mountsIn(filepath.Join(string(p), "self", "mountinfo"))
	all := mapping{}
	for _, m := range mountsIn(p.path(pid, "mountinfo")) {
		outer := ""
		for _, h := range host {
			rest, inside := within(m.root, h.root)
			if h.device != m.device || !inside || m.kind == "overlay" && h.at != "/" { // a container's own layer
				continue
			}
			outer = filepath.Join(h.at, rest)
			break
		}
		all = append(all, struct{ inner, outer string }{m.at, outer})
	}
	return all
}

func mountsIn(file string) (all []mount) {
	b, _ := os.ReadFile(file)
	for line := range strings.Lines(string(b)) {
		before, after, found := strings.Cut(strings.TrimSpace(line), " - ")
		f, kind := strings.Fields(before), strings.Fields(after)
		if found && len(f) >= 5 && len(kind) > 0 {
			plain := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\134`, `\`)
			all = append(all, mount{device: f[2], root: plain.Replace(f[3]), at: plain.Replace(f[4]), kind: kind[0]})
		}
	}
	return all
}

// Mount returns the mount point of the file system that holds a path of this host, and whether that file system is kept
// in memory. The point is "" if the mounts cannot be read.
func (p Proc) Mount(path string) (point string, volatile bool) {
	for _, m := range mountsIn(filepath.Join(string(p), "self", "mountinfo")) {
		if _, inside := within(path, m.at); inside && len(m.at) >= len(point) {
			point, volatile = m.at, m.kind == "tmpfs" || m.kind == "ramfs" || m.kind == "hugetlbfs"
		}
	}
	return point, volatile
}

// within returns the path below a folder.
func within(path, dir string) (rest string, inside bool) {
	if path == dir || dir == "/" {
		return strings.TrimPrefix(path, dir), true
	}
	return strings.CutPrefix(path, dir+"/")
}

// onHost is where this host has the file of a process; "" if it has none that outlives a container.
func (m mapping) onHost(path string) string {
	if m == nil {
		return path
	}
	longest, found := -1, ""
	for _, one := range m {
		if rest, inside := within(path, one.inner); inside && len(one.inner) >= longest {
			longest, found = len(one.inner), ""
			if one.outer != "" {
				found = filepath.Join(one.outer, rest)
			}
		}
	}
	return found
}
