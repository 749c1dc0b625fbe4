package update

import (
	"fmt"
	"maps"
	"slices"

	"roundtable/chain/nodefiles"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// After a move and a mistyped path, neither the old folder nor the new one has the data. To tell that from a node which
// never had any, the record also says which folders were filled.

// checkLost refuses a change of folders after which data that the node had is nowhere to be found.
func (u *Updater) checkLost(last, next nodefiles.Stores) error {
	lost := slices.DeleteFunc(last.LostTo(next, u.configs.Filled), u.isGivenUp)
	if len(lost) == 0 {
		return nil
	}
	first := lost[0]
	if first.Option == "data-dir" {
		first.Option = "node.data_dir"
	}
	return &node.ConfigError{
		Key:  first.Option,
		Text: fmt.Sprintf("cannot find the node's %s in %s, or in the previous folder %s", first.What, first.To, first.From),
		Hint: "correct the path, or mount its disk; " + giveUpAdvice(first),
	}
}

// checkFoldersAtOpen returns why the service must not start. A rejected edit counts too, since the previous
// configuration would start without the data that was moved for it. That is not checked later, when a repair may have
// set the data aside.
func (u *Updater) checkFoldersAtOpen() error {
	v := u.currentVersion()
	if err := u.checkAdoptedFolders(v); err != nil || u.written == nil || u.configs.Adopted == "" {
		return err
	}
	edit, valid := intendedConfig(*u.written, v)
	if !valid {
		return nil
	}
	return u.checkLost(u.storesOf(u.adopted, v), u.storesOf(edit, v))
}

// noteFilled records the folders that the running node has filled since its start.
func (u *Updater) noteFilled() {
	u.mu.Lock()
	stores := u.lastStores()
	filled := u.configs.Filled
	u.mu.Unlock()
	empty := maps.Clone(stores)
	maps.DeleteFunc(empty, func(option, _ string) bool { return slices.Contains(filled, option) })
	found := empty.WithData() // reads folders, so it must not hold the lock
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(found) > 0 && maps.Equal(stores, u.lastStores()) {
		u.recordFilled(slices.Concat(filled, found))
	}
}

func (u *Updater) recordFilled(options []string) {
	if err := u.configs.update(func(k *configIndex) { k.Filled = options }); err != nil {
		u.Log.Warn("cannot record the folders of the node's data", logkey.Err, err)
	}
}
