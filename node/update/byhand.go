package update

import "roundtable/internal/logkey"

// After an upgrade, the cluster's state says which version a node must run, and the leader corrects a member that
// differs: it may have missed a rollback, or lost its files. But an operator may also point `current` to another
// version. Only the member can tell these apart, by whether the link has changed without its doing.

// currentLink is the name of the home's link to a version.
const currentLink = "current"

// replacedByHand returns the version from which an operator has switched to tag, or "". The caller holds u.mu.
func (u *Updater) replacedByHand(tag string) string {
	before := u.configs.Linked
	if before == "" || before == tag {
		return ""
	}
	if _, err := u.versions.Load(before); err != nil { // it was lost, rather than left
		return ""
	}
	return before
}

// forgetLink keeps a link that had to be recreated from counting as an operator's choice.
func (u *Updater) forgetLink() {
	if err := u.configs.update(func(k *configIndex) { k.Linked = "" }); err != nil {
		u.Log.Warn("cannot record that the link to the node's version was lost", logkey.Err, err)
		u.configs.Linked = ""
	}
}
