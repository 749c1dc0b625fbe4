package nodebackup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/download"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/nodeargs"
	"roundtable/internal/textlimit"
	"roundtable/manager/localnode"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/meter"
)

// diskSpace checks that data fits on a disk without taking the space that nodeos needs.
type diskSpace struct {
	node  *localnode.Node
	paths nodedata.Paths
	free  func(dir string) (uint64, error) // bytes available to this user
}

// headroom is the free space required for written data, in tenths of its size: a restored node grows.
const headroom = 22

// reserve is how much must stay free on a folder's disk: below that, nodeos stops.
func (d diskSpace) reserve(dir string) int64 {
	if d.node.Supervisor == nil || d.unknownThreshold() { // nothing runs, as in tests of files alone
		return 0
	}
	return int64(min(d.node.Supervisor.Reserved(dir), 1<<62))
}

// checkRestore refuses to restore data of a size into a folder that has less than 2.2 times that space free, or if
// nodeos would then stop for lack of space. have bytes of the data are already there.
func (d diskSpace) checkRestore(dir string, bytes, have int64) error {
	free, err := d.free(dir)
	if err != nil {
		return err
	}
	need := max(bytes/10*headroom+bytes%10*headroom/10, bytes+d.reserve(dir))
	if missing := need - have - int64(min(free, 1<<62)); missing > 0 {
		return hint.Withf(fmt.Errorf("%w: %s of data need %s of space in %s, but only %s are free: %s are missing",
			errNoRoom, meter.FormatSize(bytes), meter.FormatSize(need), dir, meter.FormatSize(int64(free)),
			meter.FormatSize(missing)),
			"free some space there; data that an earlier restore moved aside is in %s", d.paths.Data(nodedata.AsideFolder))
	}
	return nil
}

var errNoRoom = errors.New("not enough disk space")

// available returns how many bytes may be written into a folder while enough space stays free.
func (d diskSpace) available(dir string) (int64, error) {
	free, err := d.free(dir)
	return int64(min(free, 1<<62)) - max(minFree, d.reserve(dir)), err
}

// unknownThreshold reports whether the operator has set nodeos' threshold of free space, but no config.ini shows it
// because the node was never started.
func (d diskSpace) unknownThreshold() bool {
	c := d.paths.Config().Node
	if nodedata.Exists(filepath.Join(c.ConfigDir, "config.ini")) {
		return false
	}
	file, _ := d.paths.Config().Template()
	template, _ := textlimit.ReadFile(file)
	const prefix = "resource-monitor-"
	inArgs := func(o nodeargs.Option) bool { return strings.HasPrefix(o.Name, prefix) }
	return strings.Contains(string(template), prefix) || slices.ContainsFunc(nodeargs.Parse(c.Args), inArgs)
}

// checkAvailable returns an error if a folder's disk cannot take that many bytes.
func (d diskSpace) checkAvailable(dir string, bytes int64) error {
	room, err := d.available(dir)
	if err == nil && room < bytes {
		err = d.tooSmall(dir, bytes, room)
	}
	return err
}

func (d diskSpace) tooSmall(dir string, bytes, room int64) error {
	return download.NewProblem(download.ErrNoSpace,
		"free some space there; data that an earlier restore moved aside is in "+d.paths.Data(nodedata.AsideFolder),
		"at least %s are needed in %s, but only %s are available, since %s must stay free",
		meter.FormatSize(bytes), dir, meter.FormatSize(max(room, 0)),
		meter.FormatSize(max(minFree, d.reserve(dir)))).Because(errNoRoom)
}

// stateShortage returns why there is no room for a second state next to the one moved aside; "" if there is room.
func (d diskSpace) stateShortage() string {
	dir := d.paths.Layout().State
	info, err := os.Stat(filepath.Join(dir, "shared_memory.bin"))
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	free, ferr := d.free(dir)
	if err != nil || ferr != nil || uint64(nodedata.Allocated(info)+d.reserve(dir)) <= free {
		return ""
	}
	return hint.Format(fmt.Sprintf("nodeos cannot load its state, and there is not enough space for a new one: "+
		"%s of the %s needed are free in %s",
		meter.FormatSize(int64(min(free, 1<<62))), meter.FormatSize(nodedata.Allocated(info)+d.reserve(dir)), dir),
		"free some space, or delete the unusable state")
}

// imageHeadroom is the free space required for the copies, in tenths of their size.
const imageHeadroom = 11

// checkImage refuses copies that would leave the node too little space: nodeos exits when less than a tenth of the file
// system is free (fact 15). Clones need no space at first but may need all of it in the end, because the node writes to
// its state while the image exists.
func (d diskSpace) checkImage(copied int64) error {
	disk, err := fsutil.SpaceOf(d.paths.Data())
	if err != nil {
		return err
	}
	free, err := d.free(d.paths.Data())
	if err != nil {
		return err
	}
	need, keep := copied/10*imageHeadroom, int64(disk.Total/10)
	if have := int64(min(free, 1<<62)); have < need+keep {
		return fmt.Errorf("%w: a local copy needs %s in %s, besides the %s that must stay free for nodeos; %s are free",
			errNoRoom, meter.FormatSize(need), d.paths.Data(), meter.FormatSize(keep), meter.FormatSize(have))
	}
	return nil
}
