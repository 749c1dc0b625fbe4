package nodefiles

import (
	"errors"
	"os"
	"path/filepath"
)

// DropBadIndexes deletes each state history index whose last entry does not match its (intact) log, and returns their
// paths. nodeos fails on such an index, but rebuilds a missing one (docs/design/nodeos.md, fact 77). The node must be
// stopped.
func DropBadIndexes(dir string) (dropped []string, err error) {
	for _, log := range stateHistoryLogs {
		stem := filepath.Join(dir, log.name)
		want, whole := lastPosition(stem + ".log")
		if got, indexed := lastWord(stem + ".index"); whole && indexed && got != want {
			dropped, err = append(dropped, stem+".index"), errors.Join(err, os.Remove(stem+".index"))
		}
	}
	return dropped, err
}

// lastPosition returns where the last entry of a log begins; false if the log does not end with a complete one. On
// error it returns false too, so the index is kept.
func lastPosition(path string) (uint64, bool) {
	log, err := openLog(path)
	if err != nil {
		return 0, false
	}
	defer log.Close()
	end := log.size
	if first, _ := log.headerAt(0); first.pruned {
		end -= 4 // the trailing block count
	}
	if _, whole := log.entryBefore(end); !whole {
		return 0, false
	}
	return wordAt(log.File, end-8)
}

// lastWord returns a file's last eight bytes. On error it returns false, so the index is kept.
func lastWord(path string) (uint64, bool) {
	f, err := openLog(path)
	if err != nil {
		return 0, false
	}
	defer f.Close()
	return wordAt(f.File, f.size-8)
}
