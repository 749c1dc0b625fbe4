package nodeapi

import (
	"regexp"
	"strconv"
)

var snapshotRE = regexp.MustCompile(`^snapshot-([0-9a-f]{64})\.bin$`)

// ParseSnapshotName returns the block after which nodeos has named a finished chain snapshot's file.
func ParseSnapshotName(name string) (id string, num uint32, ok bool) {
	m := snapshotRE.FindStringSubmatch(name)
	if m == nil {
		return "", 0, false
	}
	id = m[1]
	n, _ := strconv.ParseUint(id[:8], 16, 32) // an id begins with the block's number
	return id, uint32(n), true
}
