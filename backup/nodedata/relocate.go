package nodedata

import (
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/fsutil"
)

// relocate updates the paths of a swap whose folders have been moved or copied since it was recorded, for example with
// the home. The swap's set-aside folders show where its data is now.
func (m *Mover) relocate(s *Swap) {
	name := filepath.Base(s.Aside)
	aside := m.paths.Data(AsideFolder, name)
	relinked := len(s.Spared) > 0 && !slices.Contains(s.Spared, nodefiles.Resolve(filepath.Dir(aside)))
	dataMoved := (aside != s.Aside || relinked) && fsutil.IsPresent(aside)
	if dataMoved {
		m.rebase(s)
	}
	moved := dataMoved
	for folder, dir := range m.paths.foldersByName() {
		dir = nodefiles.Resolve(dir)
		if s.Fixed[folder] == "" || s.Fixed[folder] == dir {
			continue
		}
		if dataMoved || fsutil.IsPresent(filepath.Join(dir, innerAsideFolder, name)) {
			s.Fixed[folder] = dir
			moved = true
		}
	}
	if !moved {
		return
	}
	for _, path := range m.sparedPaths(s) {
		if !slices.Contains(s.Spared, path) {
			s.Spared = append(s.Spared, path)
		}
	}
}

// rebase replaces the former data folder and home in a swap's paths.
func (m *Mover) rebase(s *Swap) {
	from := filepath.Dir(filepath.Dir(s.Aside))
	to := m.paths.Data()
	home := m.paths.Config().Manager.Home
	if isBelow(home, to) {
		if formerHome, ok := strings.CutSuffix(from, strings.TrimPrefix(to, home)); ok {
			from = formerHome
			to = home
		}
	}
	paths := []*string{&s.Aside, &s.Staging, &s.Snapshot, &s.Genesis}
	for i := range s.Tried {
		paths = append(paths, &s.Tried[i])
	}
	for _, path := range paths {
		if rest, ok := strings.CutPrefix(*path, from+"/"); ok {
			*path = filepath.Join(to, rest)
		}
	}
}
