package node

import (
	"os"
	"slices"
	"strings"

	"roundtable/logkey"
)

// badIndexMark follows the path of a state history index whose last entry is wrong (fact 77).
const badIndexMark = " is corrupted and cannot be repaired, will be automatically regenerated"

// dropHistoryIndex deletes the index that nodeos has refused, and reports whether it did. nodeos rebuilds it from the
// log. Each file gets one attempt until the node has been up.
func (s *Supervisor) dropHistoryIndex(exit Exit) bool {
	index, _, _ := strings.Cut(exit.Detail, badIndexMark)
	name, isIndex := strings.CutSuffix(index, ".index")
	if exit.Cause != causeHistoryIndex || !isIndex || slices.Contains(s.droppedIndexes, index) {
		return false
	}
	s.droppedIndexes = append(s.droppedIndexes, index)
	_, err := os.Stat(name + ".log")
	if err == nil {
		err = os.Remove(index)
	}
	s.log.Warn("deleting a damaged index of the state history, which nodeos rebuilds", "file", index, logkey.Err, err)
	return err == nil
}
