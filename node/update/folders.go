package update

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
	"roundtable/node"
)

// To nodeos, and to the manager's repairs, a new and empty folder looks as if its data had been deleted. So the folders
// of each start are recorded, and no node is started in a way that leaves data behind in one of them, unless
// node.give_up_dirs names that folder.

// storesOf returns the folders of data of a node with this configuration and version.
func (u *Updater) storesOf(c configuration, v version) nodefiles.Stores {
	setup := u.setupOf(c, v)
	return nodefiles.StoresOf(nodefiles.DirsOf(u.Config().Node.ConfigDir, setup.DataDir, setup.Settings()))
}

// portable makes the folders in the home relative to it, so that the record stays true if the home is moved or copied.
func (u *Updater) portable(stores nodefiles.Stores) nodefiles.Stores {
	record := nodefiles.Stores{}
	for option, dir := range stores {
		record[option] = dir
		if inside, err := filepath.Rel(u.Config().Manager.Home, dir); err == nil && filepath.IsLocal(inside) {
			record[option] = inside
		}
	}
	return record
}

// lastStores returns the folders of the node's last start; none before the first.
func (u *Updater) lastStores() nodefiles.Stores {
	stores := nodefiles.Stores{}
	for option, dir := range u.configs.Folders {
		stores[option] = nodefiles.Under(u.Config().Manager.Home, dir)
	}
	return stores
}

// recordEarlierStart completes the record of a home whose node was last started by a release that recorded no folders.
// previous is the adopted configuration.
func (u *Updater) recordEarlierStart(previous configuration) error {
	if u.configs.Folders != nil {
		return nil
	}
	c := u.Config().Node
	text, err := os.ReadFile(filepath.Join(c.ConfigDir, "config.ini"))
	if err != nil {
		return nil //nolint:nilerr // there was no start, or none that is known
	}
	v, _ := u.version(u.configs.Started) // it may have been removed
	settings := settingsOf(text, slices.Concat(previous.Args, v.Args))
	unchecked := slices.DeleteFunc(nodeargs.Peers(settings), func(peer string) bool {
		return slices.Contains(previous.Peers, peer)
	})
	return u.configs.update(func(k *configIndex) {
		k.Folders = u.portable(nodefiles.StoresOf(nodefiles.DirsOf(c.ConfigDir, c.DataDir, settings)))
		k.UncheckedPeers = unchecked
	})
}

// checkFolders refuses a configuration and version that would replace a folder of data by an empty one. The caller
// holds u.mu, unless nothing is running yet.
func (u *Updater) checkFolders(c configuration, v version) error {
	last := u.lastStores()
	next := u.storesOf(c, v)
	moves := slices.DeleteFunc(withDataDirAsOne(last, next, last.MovesTo(next)), u.isGivenUp)
	if len(moves) == 0 {
		return u.checkLost(last, next)
	}
	first := moves[0]
	advice := "stop the service, move the files there, and start it again; " + giveUpAdvice(first)
	for _, other := range moves[1:] {
		advice += "; likewise for " + other.Option
	}
	return &node.ConfigError{
		Key:  first.Option,
		Text: fmt.Sprintf("the node would leave its %s in %s, and use %s instead", first.What, first.From, first.To),
		Hint: advice,
	}
}

// withDataDirAsOne replaces the moves that follow from a change of node.data_dir by one move of that folder.
func withDataDirAsOne(last, next nodefiles.Stores, moves []nodefiles.Move) []nodefiles.Move {
	oldData := last["data-dir"]
	newData := next["data-dir"]
	isInside := func(m nodefiles.Move) bool { return fsutil.InsideByName(oldData, m.From) }
	i := slices.IndexFunc(moves, isInside)
	if i < 0 || fsutil.SamePath(oldData, newData) {
		return moves
	}
	whole := nodefiles.Move{Option: "node.data_dir", What: moves[i].What, From: oldData, To: newData}
	return slices.Insert(slices.DeleteFunc(moves, isInside), i, whole)
}

// isGivenUp reports whether the operator has named the folder whose data a move would lose. Nothing else counts: an
// empty new folder may be a typo, or a disk that is not mounted.
func (u *Updater) isGivenUp(m nodefiles.Move) bool {
	c := u.Config()
	return slices.ContainsFunc(c.Node.GiveUpDirs, func(dir string) bool {
		return fsutil.SamePath(nodefiles.Under(c.Manager.Home, dir), m.From)
	})
}

func giveUpAdvice(m nodefiles.Move) string {
	return fmt.Sprintf("to do without that data, add %q to node.give_up_dirs in config.toml", m.From)
}

// movedAhead lists the data that has already been moved to the folders of next, so that a node with the adopted
// configuration would not find it. It counts only data that it can see, since next may name a wrong folder.
func (u *Updater) movedAhead(next configuration, v version) []nodefiles.Move {
	next, valid := intendedConfig(next, v)
	if !valid || u.configs.Folders == nil {
		return nil
	}
	moves := u.storesOf(next, v).MovesTo(u.storesOf(u.adopted, v))
	return slices.DeleteFunc(moves, func(m nodefiles.Move) bool { return m.Assumed })
}

// intendedConfig returns what an edit probably means, and whether the result can be read.
func intendedConfig(edit configuration, v version) (configuration, bool) {
	edit.Template = intendedLines(edit.Template)
	_, err := edit.lines(v)
	return edit, err == nil
}

// mistypedSetting matches a line that has a space or a colon in the place of "=".
var mistypedSetting = regexp.MustCompile(`^\s*([a-z0-9-]+)[\s:]+`)

// intendedLines returns what a template with invalid lines probably means. No node is started with the result.
func intendedLines(template string) string {
	var valid strings.Builder
	for line := range strings.Lines(template) {
		for _, reading := range []string{line, mistypedSetting.ReplaceAllString(line, "$1 = ")} {
			if _, err := nodeargs.ParseINI(reading); err == nil {
				valid.WriteString(reading)
				break
			}
		}
	}
	return valid.String()
}

// checkAdoptedFolders returns why the node must not start with the adopted configuration and this version: its data
// is still in the previous folders, or already in those of an edit that is not in effect. The caller holds u.mu, unless
// nothing is running yet.
func (u *Updater) checkAdoptedFolders(v version) error {
	if u.configs.Adopted == "" {
		return nil
	}
	if err := u.checkFolders(u.adopted, v); err != nil {
		return err
	}
	if u.written == nil {
		return nil
	}
	moves := u.movedAhead(*u.written, v)
	if len(moves) == 0 {
		return nil
	}
	first := moves[0]
	advice := "restart the service to apply it, or move the files back"
	if u.problem != "" {
		advice = u.problem
	}
	return &node.ConfigError{
		Key:  first.Option,
		Text: fmt.Sprintf("the node would miss its %s: the change to %s is not in effect", first.What, first.From),
		Hint: advice,
	}
}

// holdForFolders keeps the node down while checkAdoptedFolders objects. The caller holds u.mu.
func (u *Updater) holdForFolders() error {
	err := u.checkAdoptedFolders(u.starting)
	if err == nil {
		return nil
	}
	return &node.HeldError{Cause: node.CauseConfig, Text: reason(err), Why: func() string {
		u.mu.Lock()
		defer u.mu.Unlock()
		if err := u.checkAdoptedFolders(u.currentVersion()); err != nil {
			return reason(err)
		}
		return ""
	}}
}
