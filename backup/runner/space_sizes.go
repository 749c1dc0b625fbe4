package runner

import (
	"cmp"
	"os"
	"path/filepath"

	"roundtable/backup/nodedata"
	"roundtable/chain/nodeargs"
	"roundtable/internal/durable"
	"roundtable/internal/memo"
	"roundtable/node"
)

// mapMode is nodeos' database-map-mode. All but modeMapped keep changes in memory, and write them when nodeos stops.
type mapMode string

const (
	modeMapped  mapMode = "mapped"
	modePrivate mapMode = "mapped_private"
)

// Ratios of the chain state's size to its snapshot's size. About 4.3 is typical on a mainnet; the ratio is close to 1
// if the tables have large rows.
const (
	typicalStateRatio = 4.3
	minStateRatio     = 0.9
	maxStateRatio     = 8
)

// stateSize is what is known about the size of the node's state, in bytes.
type stateSize struct {
	reported int64 // last reported by nodeos; 0 if never
	file     int64 // disk usage of the state file, shared_memory.bin
	mode     mapMode
	running  bool
}

func (s stateSize) bytes() int64 { return max(s.reported, s.file) }

// unwritten returns how many bytes of state are only in memory; nodeos adds them to the state file when it stops.
func (s stateSize) unwritten() int64 {
	if !s.running || s.mode == modeMapped {
		return 0
	}
	return s.bytes() - s.file
}

// cached returns how many bytes of the state file nodeos accesses through the page cache. The kernel reports that
// memory as available, although nodeos is using it.
func (s stateSize) cached() int64 {
	if s.mode != modeMapped && s.mode != modePrivate {
		return 0
	}
	return s.bytes() - s.unwritten()
}

// builtFrom estimates the size of the state that nodeos would build from a snapshot of the given size. measured is
// true if the result is the node's actual state size, and that is plausible for the snapshot. own is the size of the
// node's newest snapshot, or 0.
func (s stateSize) builtFrom(snapshot, own int64) (bytes int64, measured bool) {
	behind := own > 0 && snapshot > withGrowth(own) // if so, the node's state may be much older than the snapshot
	if s.reported == 0 || behind || s.bytes() < times(snapshot, minStateRatio) {
		return max(s.bytes(), times(snapshot, typicalStateRatio)), false
	}
	return s.bytes(), s.bytes() <= times(snapshot, maxStateRatio)
}

// nextSnapshot estimates the size of a snapshot of this state. last is the size of an earlier one, or 0.
func (s stateSize) nextSnapshot(last int64) int64 {
	if last == 0 {
		return s.bytes() / 2 // this chain's ratio is unknown, so assume about twice the usual size
	}
	return withGrowth(max(last, times(s.bytes(), 1/typicalStateRatio)))
}

func times(bytes int64, factor float64) int64 { return int64(min(float64(bytes)*factor, maxBytes)) }

func withGrowth(bytes int64) int64 { return bytes + bytes/10 }

// stateSizeFile, in the journal folder, stores the last state size that nodeos reported, for use while the node is
// down.
const stateSizeFile = "state-size.json"

var loadStateSize = memo.PerFile(func(path string) (int64, error) {
	bytes, _, err := durable.Load[int64](path)
	return bytes, err
})

func (d diskSpace) state() stateSize {
	s := stateSize{reported: d.reportedSize(), mode: mapMode(cmp.Or(d.setting("database-map-mode"), string(modeMapped)))}
	if s.reported == 0 {
		s.reported = d.rememberedSize()
	}
	if info, err := os.Stat(d.stateFile()); err == nil {
		s.file = nodedata.Allocated(info)
	}
	s.running = d.node.Supervisor != nil && d.node.Supervisor.Status().State == node.StateRunning
	return s
}

func (d diskSpace) stateFile() string {
	return filepath.Join(d.paths.Layout().State, "shared_memory.bin")
}

// setting returns the node's value for a nodeos option, or "".
func (d diskSpace) setting(key string) string {
	value, _ := nodeargs.Lookup(d.paths.Settings(), key)
	return value
}

func (d diskSpace) reportedSize() int64 {
	if d.node.Monitor == nil {
		return 0
	}
	view, _ := d.node.Monitor.View()
	return int64(min(view.DB.Used, maxBytes))
}

// rememberedSize returns the state's size as last recorded. On error it is 0, which means unknown.
func (d diskSpace) rememberedSize() (bytes int64) {
	bytes, err := loadStateSize(d.paths.Journal(stateSizeFile))
	if err != nil || bytes < 0 || bytes > maxBytes {
		return 0
	}
	return bytes
}

// rememberSize stores the size that nodeos reports, whenever it has changed by more than 1%.
func (d diskSpace) rememberSize() error {
	now := d.reportedSize()
	before := d.rememberedSize()
	if now == 0 || max(now-before, before-now) <= before/100 {
		return nil
	}
	return durable.Save(d.paths.Journal(stateSizeFile), now)
}

// ownSnapshotSize returns the size of the node's newest local snapshot, or 0.
func (d diskSpace) ownSnapshotSize() int64 {
	if list := d.paths.LocalSnapshots(); len(list) > 0 {
		return list[0].Size
	}
	return 0
}
