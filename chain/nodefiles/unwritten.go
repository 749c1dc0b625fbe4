package nodefiles

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
)

// Unwritten lists the files that nodeos created but whose content never reached the disk, as after a power loss. nodeos
// refuses to start with any of them (docs/design/nodeos.md, fact 81), and they hold nothing.
//
// The block log and the state database have rules of their own. A finalizer's safety.dat is never listed: even an empty
// one shows that votes may have been forgotten.
func Unwritten(d Dirs) (paths []string) {
	for _, files := range []struct{ dir, pattern string }{
		{d.ProtocolFeatures, "BUILTIN-*.json"},
		{d.State, "chain_head.dat"},
		{d.State, "fork_db.dat"}, // before Leap 3
		{filepath.Join(d.Blocks, "reversible"), "fork_db.dat"},
		{d.Snapshots, "snapshot-schedule.json"},
		{d.Traces, "trace_index_*.log"},
	} {
		entries, _ := os.ReadDir(files.dir) // nodeos creates a missing folder, and reports an unreadable one
		for _, entry := range entries {
			path := filepath.Join(files.dir, entry.Name())
			if matches, _ := filepath.Match(files.pattern, entry.Name()); matches && IsBlank(path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// IsBlank reports whether path is a regular file that is empty or has only zeros. Depending on the file system, a power
// loss leaves either. A file that cannot be read may have content, so it is not blank. On error, therefore, the file is
// kept.
func IsBlank(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	buffer := make([]byte, 4<<10)
	for {
		n, err := file.Read(buffer)
		if len(bytes.TrimLeft(buffer[:n], "\x00")) > 0 {
			return false
		}
		if err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}
