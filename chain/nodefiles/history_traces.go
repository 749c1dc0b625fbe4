package nodefiles

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The index format of a trace slice (docs/design/nodeos.md, fact 70): a version, then entries prefixed by their kind.
const (
	traceVersion = 1

	blockEntry, blockEntrySize = 0, 1 + 32 + 4 + 8 // block id, number, position
	libEntry, libEntrySize     = 1, 1 + 4
)

// lastTrace returns the highest block that the trace API has stored. Traces put no lower limit on a snapshot's block,
// because nodeos stores a block again when it replays it.
func lastTrace(dir string) (uint32, error) {
	names, err := list(dir)
	if err != nil {
		return 0, err
	}
	for _, name := range slices.Backward(names) { // names sort by block, since their numbers are zero-padded
		if !strings.HasPrefix(name, "trace_index_") || !strings.HasSuffix(name, ".log") {
			continue
		}
		if last, err := lastInSlice(filepath.Join(dir, name)); err != nil || last != 0 {
			return last, err
		}
	}
	return 0, errNoBlocks // nodeos serves only what an index lists
}

// firstTrace returns the start of the oldest slice's block range; its traces may begin later. It returns 0 if there is
// no slice, or the folder is unreadable.
func firstTrace(dir string) uint32 {
	names, _ := list(dir)
	for _, name := range names {
		var first, last uint32
		if _, err := fmt.Sscanf(name, "trace_index_%d-%d.log", &first, &last); err == nil {
			return max(first, 1)
		}
	}
	return 0
}

// lastInSlice returns the highest block in the index of a slice, 0 for none. It ignores a partially written last entry.
func lastInSlice(path string) (last uint32, err error) {
	b, err := os.ReadFile(path)
	if err != nil || len(b) < 4 || IsBlank(path) { // a power loss leaves zeros
		return 0, err
	}
	if version := binary.LittleEndian.Uint32(b); version != traceVersion {
		return 0, fmt.Errorf("%s has unknown format version %d", path, version)
	}
	for b = b[4:]; ; {
		switch {
		case len(b) >= blockEntrySize && b[0] == blockEntry:
			last = max(last, binary.LittleEndian.Uint32(b[1+32:]))
			b = b[blockEntrySize:]
		case len(b) >= libEntrySize && b[0] == libEntry:
			b = b[libEntrySize:]
		default:
			return last, nil
		}
	}
}
