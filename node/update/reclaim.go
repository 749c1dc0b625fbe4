package update

import (
	"path/filepath"
	"slices"
	"strings"

	"roundtable/fsm"
	"roundtable/node"
)

// ReclaimVersions frees space on dir's disk by removing all downloaded versions except the current and previous ones,
// ignoring upgrade.keep. It returns a description of what it removed, or "".
func (u *Updater) ReclaimVersions(dir string) (removed string, err error) {
	s, ok := u.State()
	if !ok || slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Rolling) || !node.SameDisk(dir, filepath.Join(u.Config().Manager.Home, "versions")) {
		return "", nil
	}
	u.mu.Lock()
	before := u.configs.Version
	u.mu.Unlock()
	me := s.Homes[u.Config().Manager.ID]
	tags, err := u.versions.Retain(0, before, me.Tag, me.Reported.Tag, u.Config().Node.Path)
	if len(tags) > 0 {
		removed = "old versions of nodeos: " + strings.Join(tags, " ")
	}
	return removed, err
}
