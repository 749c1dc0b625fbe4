package nodeupdate

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"sync"

	"roundtable/internal/proc"
	"roundtable/node"
)

// program identifies a nodeos by the checksums of its files, so that a package which is installed again is no change.
// An empty checksum is unknown.
type program struct {
	File string `json:"file,omitempty"` // the file that was started, which may be a script
	Exe  string `json:"exe,omitempty"`  // the executable of the running process
}

// differsFrom reports whether two programs are known to differ.
func (p program) differsFrom(other program) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(p.File, other.File) || differ(p.Exe, other.Exe)
}

// completedBy fills in the unknown checksums.
func (p program) completedBy(other program) program {
	return program{File: cmp.Or(p.File, other.File), Exe: cmp.Or(p.Exe, other.Exe)}
}

// checksums reads a program only when its file has changed.
type checksums struct {
	mu     sync.Mutex
	recent [4]fileChecksum // newest first
}

type fileChecksum struct {
	file os.FileInfo
	sum  string
}

// of returns the checksum of a program; "" if it cannot be read.
func (c *checksums) of(name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, known := range c.recent {
		if os.SameFile(known.file, info) && known.file.Size() == info.Size() && known.file.ModTime().Equal(info.ModTime()) {
			return known.sum
		}
	}
	hash := crc32.NewIEEE() // a start waits for this, and it only has to tell releases apart
	if _, err := io.Copy(hash, f); err != nil {
		return ""
	}
	copy(c.recent[1:], c.recent[:])
	c.recent[0] = fileChecksum{info, fmt.Sprintf("%d-%08x", info.Size(), hash.Sum32())}
	return c.recent[0].sum
}

// programs returns what a running node runs, and what its next start would run.
func (u *Updater) programs(st node.Status) (running, next program) {
	if st.State != node.StateRunning {
		return running, next
	}
	running.Exe, next.File = u.checksums.of(proc.Default.Path(st.PID, "exe")), u.checksums.of(st.Path)
	if path := u.Node.Supervisor.Replaced(); path != "" {
		next.Exe = u.checksums.of(path)
	}
	return running, next
}
