package follow

import (
	"encoding/binary"
	"os"
)

const checkpointName = "checkpoint"

// position is a place between two lines.
type position struct {
	Piece  uint64
	Offset int64
	Line   int64 // lines of the piece before Offset
}

// checkpointed returns the checkpoint's position without reading its state. It is zero if there is no readable one.
func (f Folder) checkpointed() position {
	file, err := os.Open(f.path(checkpointName))
	if err != nil {
		return position{}
	}
	defer file.Close()
	var at position
	if binary.Read(file, binary.BigEndian, &at) != nil {
		return position{}
	}
	return at
}
