package update

import (
	"errors"

	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// checkDisk reports the configuration on disk as pending if it is valid and differs from the node's.
func (u *Updater) checkDisk() {
	u.mu.Lock()
	defer u.mu.Unlock()
	defer u.publishView(func(*operations.UpdaterView) {})
	u.applyOverlayWhileWaiting()
	u.rescueGeneratedKey()

	previous := u.onDisk
	acceptedOverlay := u.overlaid
	u.overlaid = u.configs.OverlayRevision
	reject := func(cause fsm.Cause, text string) {
		u.onDisk = ""
		if u.adopted.Overlay != u.configs.Overlay { // do not report the overlay as applied
			u.overlaid = acceptedOverlay
		}
		u.report(cause, text)
	}

	v, _ := u.version("") // a broken version is not the configuration's fault
	local, built, err := u.read(u.configs.Overlay, u.adopted, v)
	if u.configs.Adopted == "" { // adoptFirstConfig will adopt it
		u.report("", "")
		if err != nil {
			u.reportNotStarted(err)
		}
		return
	}
	if err != nil {
		reject("", rejectedPrefix+reason(err))
		return
	}
	if err := u.configs.checkKeys(built.BLSKeys); err != nil {
		if local.hash() == u.configs.Adopted {
			reject(fsm.CauseNodeNotStarted, notStartedPrefix+reason(err))
		} else {
			reject("", rejectedPrefix+reason(err))
		}
		return
	}
	if err := u.offerConfig(local, built.BLSKeys); err != nil {
		reject("", rejectedPrefix+reason(err))
		return
	}
	u.report("", u.supplied.problem)
	if u.onDisk != previous && u.onDisk != u.configs.Adopted {
		u.noteNewConfig()
	}
}

// offerConfig stores a configuration as the one on disk, unless it has a wrong character, drops a finalizer key that
// is needed or leaves data behind. The caller holds u.mu.
func (u *Updater) offerConfig(local configuration, blsKeys []string) error {
	if err := u.checkEditedCharacters(local); err != nil {
		return err
	}
	if err := u.checkRemovedKeys(local); err != nil {
		return err
	}
	if err := u.checkFolders(local, u.currentVersion()); err != nil {
		return err
	}
	u.offerKeys(blsKeys)
	hash, err := u.configs.put(local)
	u.onDisk = hash
	return errors.Join(err, u.saveConfigMap())
}

// noteNewConfig records and logs that the configuration on disk has just changed. The caller holds u.mu.
func (u *Updater) noteNewConfig() {
	if u.onDisk == u.configs.Refused {
		u.Log.Warn("new configuration failed before", "config", u.onDisk)
		return
	}
	u.needsCleanup.Store(true)
	if u.Node.Supervisor != nil && failsToStart(u.Node.Supervisor.Status()) {
		u.writtenWhileDown = u.onDisk
	}
	u.Log.Info("new configuration found", "config", u.onDisk, "runs", u.configs.Adopted)
}
