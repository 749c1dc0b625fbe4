package standin

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// A pruned log has a flag in its version field and a hole in place of its old blocks, and ends with the number of
// remaining blocks. Its header and index still start at the original first block (docs/design/nodeos.md, fact 72).

const (
	logPruned = 1 << 31
	countSize = 4

	// pruneIntervalBytes is how much a log grows between prunings: nodeos' 4 MiB, scaled down for our smaller blocks.
	pruneIntervalBytes = 4 << 10
)

// checkRetention rejects options that both prune and split the log.
func (o *options) checkRetention() error {
	splits := o.isSet("blocks-retained-dir") || o.isSet("blocks-archive-dir") || o.isSet("blocks-log-stride") ||
		o.isSet("max-retained-block-files")
	if splits && o.isSet("block-log-retain-blocks") {
		return configError("block-log-retain-blocks conflicts with the options that split the log: "+
			"blocks-log-stride, blocks-retained-dir, max-retained-block-files, blocks-archive-dir", "", chainSite(701))
	}
	return nil
}

// convert makes blocks.log pruned or ordinary, as the options require.
func (l *blockLog) convert() error {
	switch prunes := l.rule.retain > 0; {
	case prunes == l.cur.pruned:
		return nil
	case !prunes:
		return l.vacuum()
	}
	l.cur.pruned = true
	if err := l.cur.prune(l.rule.retain); err != nil {
		return err
	}
	_, err := l.cur.file.WriteAt(binary.LittleEndian.AppendUint32(nil, logVersion|logPruned), 0)
	return err
}

// vacuum replaces a pruned log with an ordinary log of the remaining blocks.
func (l *blockLog) vacuum() error {
	plain, err := createLogFile(filepath.Join(l.dirs.blocks, "vacuum.log"), l.genesis, l.cur.first)
	if err != nil {
		return err
	}
	for num := l.cur.first; num <= l.cur.last; num++ {
		b, err := l.read(num)
		if err == nil {
			err = plain.append(b)
		}
		if err != nil {
			return errors.Join(err, plain.close(), os.Remove(plain.path), os.Remove(indexPath(plain.path)))
		}
	}
	err = errors.Join(l.cur.close(), plain.moveTo(l.cur.path))
	l.cur = plain
	return err
}

func (l *logFile) count() uint32 { return l.last + 1 - l.first }

// prune frees the disk pages of all but the newest retain blocks.
func (l *logFile) prune(retain uint32) error {
	l.first = l.last + 1 - min(l.count(), retain)
	if _, err := l.file.WriteAt(binary.LittleEndian.AppendUint32(nil, l.count()), l.end); err != nil || l.count() == 0 {
		return err
	}
	from, err1 := l.position(l.origin)
	to, err2 := l.position(l.first)
	from = (from + pageSize - 1) / pageSize * pageSize
	to = to / pageSize * pageSize
	if err := errors.Join(err1, err2); err != nil || to <= from {
		return err
	}
	return unix.Fallocate(int(l.file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, from, to-from)
}

// readCount derives a pruned log's first block from the count at its end.
func (l *logFile) readCount() error {
	var count [countSize]byte
	_, err := l.file.ReadAt(count[:], l.end)
	l.first = l.last + 1 - min(binary.LittleEndian.Uint32(count[:]), l.count())
	return err
}
