package setup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"roundtable/test/kit"
)

// Folders says where a member's node keeps its data, unless the test names a folder itself.
type Folders struct {
	Data      string
	Blocks    string
	Retained  string // the completed strides of the block log; Blocks if it is not split
	State     string
	Snapshots string
	History   string
}

// FoldersOf returns the folders of the member with this home. All are below the home, so that a copy of it is whole.
func FoldersOf(home string) Folders {
	data := filepath.Join(home, "node", "data")
	if !IsCustom() {
		return Folders{
			Data:      data,
			Blocks:    filepath.Join(data, "blocks"),
			Retained:  filepath.Join(data, "blocks"),
			State:     filepath.Join(data, "state"),
			Snapshots: filepath.Join(data, "snapshots"),
			History:   filepath.Join(data, "state-history"),
		}
	}
	return Folders{
		Data:      data,
		Blocks:    filepath.Join(home, "disks", "large", "log"),
		Retained:  filepath.Join(home, "disks", "large", "log", "retained"),
		State:     filepath.Join(data, "db", "memory"),
		Snapshots: filepath.Join(home, "slow", "snaps"),
		History:   filepath.Join(home, "node", "ship"),
	}
}

// Path returns where a file or folder is that a node with the default folders has at name, below its data folder.
func (f Folders) Path(name string) string {
	first, rest, _ := strings.Cut(name, "/")
	switch first {
	case "blocks":
		return filepath.Join(f.Blocks, rest)
	case "state":
		return filepath.Join(f.State, rest)
	case "snapshots":
		return filepath.Join(f.Snapshots, rest)
	case "state-history":
		return filepath.Join(f.History, rest)
	}
	return filepath.Join(f.Data, name)
}

// All returns the folders that together hold all of the node's data. None is inside another.
func (f Folders) All() []string {
	all := []string{f.Data}
	for _, dir := range []string{f.Blocks, f.State, f.Snapshots, f.History} {
		if !strings.HasPrefix(dir, f.Data+"/") {
			all = append(all, dir)
		}
	}
	return all
}

// Delete deletes all of the node's data.
func (f Folders) Delete() error {
	var err error
	for _, dir := range f.All() {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	if IsCustom() {
		err = errors.Join(err, os.Mkdir(f.Snapshots, 0o700)) // see LinkHome
	}
	return err
}

// LinkHome moves a home to another folder, and leaves a symbolic link. It also creates the link behind which the
// snapshots are. Call it before anything runs in the home.
func LinkHome(t kit.TB, home string) {
	t.Helper()
	if !IsCustom() {
		return
	}
	target := filepath.Join("homes", filepath.Base(home))
	kit.Mkdir(t, filepath.Dir(home), "homes")
	must(t, os.Rename(home, filepath.Join(filepath.Dir(home), target)))
	must(t, os.Symlink(target, home))

	kit.Mkdir(t, home, "disks", "slow", "snaps") // nodeos does not create an absolute snapshots-dir
	must(t, os.Symlink(filepath.Join("disks", "slow"), filepath.Join(home, "slow")))
}
