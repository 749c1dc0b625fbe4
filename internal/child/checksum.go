package child

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"sync"
)

// Checksums identifies programs by their content, and rereads a file only if it has changed. The zero value is ready
// for use.
type Checksums struct {
	mu     sync.Mutex
	recent [4]fileChecksum // newest first
}

type fileChecksum struct {
	file os.FileInfo
	sum  string
}

// Of returns the checksum of a program; "" if it cannot be read.
func (c *Checksums) Of(name string) string {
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
	hash := crc32.NewIEEE() // fast, since startup waits for it; it only has to tell releases apart
	if _, err := io.Copy(hash, f); err != nil {
		return ""
	}
	copy(c.recent[1:], c.recent[:])
	c.recent[0] = fileChecksum{info, fmt.Sprintf("%d-%08x", info.Size(), hash.Sum32())}
	return c.recent[0].sum
}
