package source

import (
	"errors"
	"math"

	"roundtable/internal/download"
	"roundtable/internal/fsutil"
	"roundtable/internal/textutil"
)

const minFreeBytes = 1 << 30 // bytes to keep free, since nodeos and the raft log may share that disk

// ErrNoRoom means that a disk has too little free space.
var ErrNoRoom = errors.New("not enough disk space")

// Disk says how much a transfer may write.
type Disk struct {
	Free    func(dir string) (uint64, error) // such as fsutil.Available
	Reserve func(dir string) int64           // bytes that must stay free, if more than 1 GiB; may be nil
	Advice  string                           // the hint for ErrNoRoom
}

// Check returns ErrNoRoom if that many bytes may not be written into a folder.
func (d Disk) Check(dir string, bytes int64) error {
	room, err := d.available(dir)
	if err == nil && room < bytes {
		err = d.tooSmall(dir, bytes, room)
	}
	return err
}

// available returns how many bytes may be written into a folder while enough space stays free.
func (d Disk) available(dir string) (int64, error) {
	free, err := d.Free(dir)
	if errors.Is(err, fsutil.ErrUnknownSpace) { // never measurable, so nodeos enforces no threshold there either
		return math.MaxInt64, nil
	}
	return int64(min(free, math.MaxInt64)) - d.reserved(dir), err
}

func (d Disk) reserved(dir string) int64 {
	if d.Reserve == nil {
		return minFreeBytes
	}
	return max(minFreeBytes, d.Reserve(dir))
}

func (d Disk) tooSmall(dir string, bytes, room int64) error {
	return download.NewProblem(download.ErrNoSpace, d.Advice,
		"at least %s are needed in %s, but only %s are available, since %s must stay free",
		textutil.FormatSize(bytes), dir, textutil.FormatSize(max(room, 0)),
		textutil.FormatSize(d.reserved(dir))).Because(ErrNoRoom)
}
