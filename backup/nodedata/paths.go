package nodedata

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/node"
)

// JournalFolder is the folder in a member's home that holds the journals.
const JournalFolder = "backup"

// Paths locates a member's files according to its current configuration. It changes nothing.
type Paths struct {
	Config func() *config.Config
	// Setup returns what the node gets at its next start. If it is nil, the config.ini of the last start is used.
	Setup func() node.Setup

	staging string // see Staged
}

// Journal returns a path in JournalFolder.
func (p Paths) Journal(elements ...string) string {
	return filepath.Join(append([]string{p.Config().Manager.Home, JournalFolder}, elements...)...)
}

// Data returns a path in the node's data folder.
func (p Paths) Data(elements ...string) string {
	return filepath.Join(append([]string{p.Config().Node.DataDir}, elements...)...)
}

// BootSnapshot returns the path of the bootstrap's unpacked chain snapshot. Like the operator's file, it is kept for
// rebuilding the state until the node has made its own snapshot.
func (p Paths) BootSnapshot() string { return filepath.Join(p.LocalFolder(), "bootstrap.bin") }

// Settings returns the node's settings in effect, from its config.ini and its arguments. Their values may be secret.
func (p Paths) Settings() []nodeargs.Setting { return p.historySettings().Settings }

// Dirs returns all of the node's folders, even before its first start.
func (p Paths) Dirs() nodefiles.Dirs { return p.historySettings().Dirs }

// Layout returns where the node's blocks, state and snapshots are, even before its first start.
func (p Paths) Layout() node.Layout {
	l := node.Setup{DataDir: p.Data(), Config: p.Settings()}.Layout()
	if p.staging != "" {
		d := p.Dirs()
		l.Blocks = d.Blocks
		l.Retained = d.RetainedBlocks
		l.State = d.State
	}
	return l
}

// SplitsBlockLog reports whether the node reads strides (segments) of its block log.
func (p Paths) SplitsBlockLog() bool {
	holdsStrides := func(f nodefiles.Folder) bool { return f.Option == "blocks-retained-dir" }
	return slices.ContainsFunc(p.Dirs().Folders(), holdsStrides)
}

// History returns the history (state history, traces or a relay's full block log) that the node keeps.
func (p Paths) History() nodefiles.History { return node.HistoryOf(p.historySettings()) }

// WritesHistory reports whether the node would keep history if it restarted without data. allBlocks means that it
// would receive every block since the genesis.
func (p Paths) WritesHistory(allBlocks bool) bool {
	n := p.historySettings()
	_, limited := p.blockLimit()
	keepsAllBlocks := n.Relay && allBlocks && !limited
	return keepsAllBlocks ||
		nodeargs.HasPlugin(n.Settings, "state_history_plugin") || nodeargs.HasPlugin(n.Settings, "trace_api_plugin")
}

func (p Paths) historySettings() nodefiles.HistorySetup {
	c := p.Config()
	var n nodefiles.HistorySetup
	if p.Setup == nil {
		template, _ := c.Template()
		n = nodefiles.LoadHistorySetup(c.Node.ConfigDir, c.Node.DataDir, template, c.Node.Args)
	} else {
		setup := p.Setup()
		n = nodefiles.HistorySetupOf(c.Node.ConfigDir, c.Node.DataDir, setup.Settings())
		n.Unsure = len(setup.Config) == 0 // its template may be invalid, or still to come
	}
	n.Relay = c.Cluster.NoProducer && !c.Manager.Reader
	if p.staging != "" {
		n.Dirs = p.stagedDirs(n.Dirs)
	}
	return n
}

// Contents describes the data that the node has now.
func (p Paths) Contents() (node.Contents, error) { return p.Layout().Holds() }

// LocalFolder returns the folder for local chain snapshots. It is inside nodeos' snapshot folder (whose files belong to
// the operator), on the same file system.
func (p Paths) LocalFolder() string { return filepath.Join(p.Layout().Snapshots, "local") }

// SnapshotChain returns the chain ID of the local chain snapshots, or "" if it is unknown.
func (p Paths) SnapshotChain() string {
	id, _ := os.ReadFile(filepath.Join(p.LocalFolder(), chainFile))
	return string(id)
}

// LocalSnapshots returns the local chain snapshots, newest first. Those of blocks that the node has given up come last.
// On error there are none, so none is deleted or relied on.
func (p Paths) LocalSnapshots() []node.SnapshotFile {
	layout := p.Layout()
	layout.Snapshots = p.LocalFolder()
	c, err := layout.Holds()
	if err != nil {
		return nil
	}
	slices.Reverse(c.Snapshots)
	var current, abandoned []node.SnapshotFile
	for i, f := range c.Snapshots {
		if hasLaterFile(c.Snapshots[i+1:], f) && lacksBlock(layout, c, f) {
			abandoned = append(abandoned, f)
		} else {
			current = append(current, f)
		}
	}
	return append(current, abandoned...)
}

// hasLaterFile reports whether a snapshot in list was written after f.
func hasLaterFile(list []node.SnapshotFile, f node.SnapshotFile) bool {
	written := modTime(f.Path)
	return slices.ContainsFunc(list, func(other node.SnapshotFile) bool { return modTime(other.Path).After(written) })
}

// lacksBlock reports whether the block log, which has the contents c, is known to end before a snapshot's block, or to
// have another one in its place.
func lacksBlock(l node.Layout, c node.Contents, f node.SnapshotFile) bool {
	if f.Num > c.Last {
		return c.Last != 0
	}
	id := l.BlockID(f.Num)
	return id != "" && id != f.ID
}

// UpgradeFolder returns the folder for pre-upgrade chain snapshots. It is inside LocalFolder, and so belongs to the
// same chain.
func (p Paths) UpgradeFolder() string { return filepath.Join(p.LocalFolder(), "before-upgrade") }

// mayBeRunning reports whether the home's "current" link points to the given version. If the link is unreadable, any
// version may be running. On error, therefore, its snapshots are kept.
func (p Paths) mayBeRunning(tag string) bool {
	target, err := os.Readlink(filepath.Join(p.Config().Manager.Home, "current"))
	return err != nil || filepath.Base(target) == tag
}

// UpgradeFolders lists the pre-upgrade snapshot folders, one per version, most recently written first. On error a
// folder is left out, so it is neither used nor deleted.
func (p Paths) UpgradeFolders() []string {
	var dirs []string
	written := map[string]int64{}
	for _, tag := range Subfolders(p.UpgradeFolder()) {
		dir := filepath.Join(p.UpgradeFolder(), tag)
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			dirs, written[dir] = append(dirs, dir), info.ModTime().UnixNano()
		}
	}
	slices.SortFunc(dirs, func(a, b string) int { return cmp.Compare(written[b], written[a]) })
	return dirs
}
