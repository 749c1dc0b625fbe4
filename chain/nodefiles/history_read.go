package nodefiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
)

// HistorySetup holds the inputs that determine which history a node keeps.
type HistorySetup struct {
	Dirs     Dirs
	Settings []nodeargs.Setting
	// Unsure means that Settings may be incomplete. Every existing log is then read, even if its plugin is off.
	Unsure bool
	Relay  bool
}

// LoadHistorySetup returns the setup for a nodeos with these arguments and the config.ini in configDir. Before the
// first start there is no config.ini, so it falls back on template, the file it is generated from. template may be "".
func LoadHistorySetup(configDir, dataDir, template string, args []string) HistorySetup {
	file, err := nodeargs.ReadINI(filepath.Join(configDir, "config.ini"))
	if err != nil {
		file, _ = nodeargs.ReadTemplate(template) // Unsure is set either way
	}
	n := HistorySetupOf(configDir, dataDir, nodeargs.Merge(file, nodeargs.Parse(args)))
	n.Unsure = err != nil
	return n
}

// HistorySetupOf returns the setup for a nodeos with these settings in effect.
func HistorySetupOf(configDir, dataDir string, settings []nodeargs.Setting) HistorySetup {
	return HistorySetup{Dirs: DirsOf(configDir, dataDir, settings), Settings: settings}
}

// BlockLogInfo describes a block log, including its retained files.
type BlockLogInfo struct {
	First, Last uint32 // 0: unknown, or there are none
	Pruned      bool
	Unknown     bool // it may hold blocks that First and Last do not include
}

// Read returns the node's history. An unreadable log is treated as incompatible with every snapshot.
func (n HistorySetup) Read(blocks BlockLogInfo) History {
	h := History{Fit: unboundedRange}
	add := func(kind HistoryKinds, fit BlockRange, err error) {
		switch {
		case errors.Is(err, errNoBlocks):
			return
		case err != nil:
			fit = BlockRange{}
		}
		h.Kinds, h.Fit = h.Kinds|kind, h.Fit.intersect(fit)
	}
	for _, log := range stateHistoryLogs {
		if n.Unsure || (nodeargs.HasPlugin(n.Settings, "state_history_plugin") && n.isOn(log.option)) {
			fit, err := readStateHistory(n.Dirs, log.name)
			if log.recreated {
				fit.From = 0
			}
			add(StateHistory, fit, err)
		}
	}
	if n.Unsure || nodeargs.HasPlugin(n.Settings, "trace_api_plugin") {
		last, err := lastTrace(n.Dirs.Traces)
		add(Traces, BlockRange{To: last}, err)
	}
	if n.Relay && n.mayBeFull(blocks) {
		h.Kinds |= BlockLog
	}
	switch {
	case !h.Kept():
		return History{}
	case blocks.Last != 0:
		h.Fit = h.Fit.intersect(resumableRange(blocks.First, blocks.Last))
	case blocks.Unknown || h.Kinds&BlockLog != 0:
		h.Fit = BlockRange{}
	}
	return h
}

// FirstBlock returns the block from which the node's state history and traces are complete; 0 if none are readable.
func (n HistorySetup) FirstBlock() (first uint32) {
	for _, log := range stateHistoryLogs {
		if !nodeargs.HasPlugin(n.Settings, "state_history_plugin") || !n.isOn(log.option) {
			continue
		}
		if fit, err := readStateHistory(n.Dirs, log.name); err == nil {
			first = max(first, fit.From+1)
		}
	}
	if nodeargs.HasPlugin(n.Settings, "trace_api_plugin") {
		first = max(first, firstTrace(n.Dirs.Traces))
	}
	return first
}

// errNoBlocks is returned for a log that is missing or empty.
var errNoBlocks = errors.New("the log has no blocks")

// mayBeFull reports whether a block log reaches back to block 1 (counting its archive), or might. A log that started
// from a snapshot need not be preserved, since any other snapshot would give the node an equivalent log. On error it
// returns true, which preserves the log.
func (n HistorySetup) mayBeFull(b BlockLogInfo) bool {
	switch {
	case b.Pruned:
		return false
	case b.Last == 0 && b.Unknown && b.First <= 1, b.First == 1 && b.Last > 1:
		return true
	}
	return slices.ContainsFunc([]string{n.Dirs.RetainedBlocks, n.Dirs.ArchivedBlocks}, func(dir string) bool {
		names, err := list(dir)
		first := func(name string) bool { return strings.HasPrefix(name, "blocks-1-") }
		return err != nil || slices.ContainsFunc(names, first)
	})
}

func (n HistorySetup) isOn(option string) bool {
	value, found := nodeargs.Lookup(n.Settings, option)
	on, valid := nodeargs.Bool(value)
	return found && (on || !valid)
}

// list returns the sorted names in a folder. A missing folder, or "", is empty.
func list(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}
