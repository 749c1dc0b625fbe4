package nodedata

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// New data has the layout of the node that it came from. Strides (segments) of its logs are recognized by their names,
// and go where this node looks for them.

var (
	blockStride   = regexp.MustCompile(`^blocks-\d+-\d+\.(log|index)$`)
	historyStride = regexp.MustCompile(`_history-\d+-\d+\.(log|index)$`)
)

// matchingFiles lists the files in some subfolders of staging whose names match a pattern.
func matchingFiles(staging string, folders []string, pattern *regexp.Regexp) (paths []string, err error) {
	for _, folder := range folders {
		entries, err := os.ReadDir(filepath.Join(staging, folder))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			path := filepath.Join(staging, folder, e.Name())
			if pattern.MatchString(e.Name()) && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return paths, nil
}

// StagedStrides lists the files of the block log's strides in new data. Archived strides are not among them.
func (p Paths) StagedStrides(staging string) ([]string, error) {
	own := filepath.Base(p.Dirs().RetainedBlocks)
	folders := []string{"blocks", retainedFolder, filepath.Join("blocks", retainedFolder), filepath.Join("blocks", own)}
	return matchingFiles(staging, folders, blockStride)
}

// arrangeStrides moves the strides in new data to the folders that become this node's folders for them.
func (m *Mover) arrangeStrides(staging string) error {
	folders := m.paths.foldersByName()
	to := "blocks"
	if folders[retainedFolder] != "" {
		to = retainedFolder
	}
	blocks, err := m.paths.StagedStrides(staging)
	if err != nil {
		return err
	}
	if err := m.gather(blocks, filepath.Join(staging, to)); err != nil {
		return err
	}
	if folders[retainedHistoryFolder] == "" {
		return nil
	}
	history, err := matchingFiles(staging, []string{"state-history", "state-history/retained"}, historyStride)
	if err != nil {
		return err
	}
	return m.gather(history, filepath.Join(staging, retainedHistoryFolder))
}

// gather moves files into a folder, and removes the folders that this empties.
func (m *Mover) gather(paths []string, dir string) error {
	for _, path := range paths {
		if filepath.Dir(path) == dir {
			continue
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := m.move(path, filepath.Join(dir, filepath.Base(path))); err != nil {
			return err
		}
		_ = os.Remove(filepath.Dir(path)) // only if empty
	}
	return nil
}

// warnOfUnusedData names the folders of new data that a swap does not install, since they are deleted later.
func (m *Mover) warnOfUnusedData(s *Swap) {
	if !s.hasStagedData() {
		return
	}
	unused := slices.DeleteFunc(Subfolders(s.Staging), func(name string) bool {
		return slices.Contains(s.New, name) || len(filesIn(filepath.Join(s.Staging, name))) == 0
	})
	if len(unused) > 0 {
		m.log.Warn("the new data has folders that are not installed", "folders", strings.Join(unused, ", "))
	}
}
