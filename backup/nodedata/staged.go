package nodedata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/hint"
)

// New data has the layout of the node that it came from. Strides (segments) of its logs are recognized by their names,
// and go where this node looks for them.

var (
	blockStride   = regexp.MustCompile(`^blocks-\d+-\d+\.(log|index)$`)
	historyStride = regexp.MustCompile(`_history-\d+-\d+\.(log|index)$`)
)

// IsInstalled reports whether a swap installs a file of new data, given by its relative path.
func IsInstalled(path string) bool {
	top, rest, _ := strings.Cut(path, "/")
	if top == retainedFolder {
		return blockStride.MatchString(rest)
	}
	return top == tracesFolder || slices.Contains(replacedFolders, top)
}

// Staged returns the Paths of this node as if its logs and state were the new data in a folder, after ArrangeStrides.
func (p Paths) Staged(staging string) Paths {
	p.staging = staging
	return p
}

// stagedDirs returns where the folders d are in the new data.
func (p Paths) stagedDirs(d nodefiles.Dirs) nodefiles.Dirs {
	own := p.Staged("").foldersByName()
	in := func(name string) string { return filepath.Join(p.staging, name) }
	if own[retainedHistoryFolder] != "" {
		d.RetainedHistory = in(retainedHistoryFolder)
	} else if d.RetainedHistory != "" {
		d.RetainedHistory = filepath.Join(in("state-history"), strings.TrimPrefix(d.RetainedHistory, d.StateHistory))
	}
	d.Blocks = in("blocks")
	d.RetainedBlocks = d.Blocks
	if own[retainedFolder] != "" {
		d.RetainedBlocks = in(retainedFolder)
	}
	d.ArchivedBlocks = in("blocks/archive")
	d.ArchivedHistory = in("state-history/archive")
	d.State = in("state")
	d.StateHistory = in("state-history")
	d.Traces = in(tracesFolder)
	return d
}

// CheckStridesAreRead refuses new data with strides of a log that this node writes and does not split. nodeos would
// never look at them.
func (p Paths) CheckStridesAreRead(staging string) error {
	blocks, blocksErr := p.StagedStrides(staging)
	history, historyErr := stagedHistoryStrides(staging)
	if err := errors.Join(blocksErr, historyErr); err != nil {
		return err
	}
	refuse := func(path, option string) error {
		return hint.Withf(fmt.Errorf("the node would not read %s, because its log is not split", filepath.Base(path)),
			"set %s in nodeos' configuration, as on the node that the data came from", option)
	}
	stores := nodefiles.StoresOf(p.Dirs())
	switch {
	case len(blocks) > 0 && !p.SplitsBlockLog():
		return refuse(blocks[0], "blocks-log-stride")
	case len(history) > 0 && stores["state-history-dir"] != "" && stores["state-history-retained-dir"] == "":
		return refuse(history[0], "state-history-stride")
	}
	return nil
}

func stagedHistoryStrides(staging string) ([]string, error) {
	return matchingFiles(staging, []string{"state-history", "state-history/retained"}, historyStride)
}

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

// ArrangeStrides moves the strides in new data to the folders that become this node's folders for them.
func (m *Mover) ArrangeStrides(staging string) error {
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
	history, err := stagedHistoryStrides(staging)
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
	if !s.HasStagedData() {
		return
	}
	unused := slices.DeleteFunc(Subfolders(s.Staging), func(name string) bool {
		return slices.Contains(s.New, name) || len(filesIn(filepath.Join(s.Staging, name))) == 0
	})
	if len(unused) > 0 {
		m.log.Warn("the new data has folders that are not installed", "folders", strings.Join(unused, ", "))
	}
}
