package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/node/update"
)

// Several instances can run on one host. This file finds what a manager would share with the others: ports, data or a
// user.

// Neighbor is another instance on this host, running or not.
type Neighbor struct {
	Name   instance.Name
	UID    int            // the home's owner
	Config *config.Config // nil if unreadable; reading usually requires root
	Err    error          // why Config is nil or invalid

	folders []string // see chainFolders
}

// FindNeighbors returns the instances installed under root, except the one in home.
func FindNeighbors(root, home string) ([]Neighbor, error) {
	installed, err := instance.List(root)
	if err != nil {
		return nil, err
	}
	var all []Neighbor
	for _, other := range installed {
		if fsutil.SamePath(other.Home, home) {
			continue
		}
		n := Neighbor{Name: other.Name, UID: -1}
		if info, err := os.Stat(other.Home); err == nil {
			n.UID = int(info.Sys().(*syscall.Stat_t).Uid)
		}
		environ, _ := instance.Environment(root, other.Home) // only root may be able to read it
		// Invalid configurations have ports too.
		n.Config, n.Err = config.Load(filepath.Join(other.Home, "config.toml"), environ, nil)
		if n.Config != nil {
			n.folders = chainFolders(n.Config)
		}
		all = append(all, n)
	}
	return all, nil
}

// ExposedTo reports whether a service running as uid could read the neighbor's keys. Each systemd unit hides the other
// homes, but a process can inspect same-user processes through /proc, and root can ask systemd for anything.
func (n Neighbor) ExposedTo(uid int) bool { return uid == 0 || uid == n.UID }

// Conflicts returns an error for each port and folder that both c and the neighbor use.
func (n Neighbor) Conflicts(c *config.Config) (all []error) {
	if n.Config == nil {
		return nil
	}
	for _, l := range Listeners(c) {
		if key, taken := n.listensOn(l.Address); taken {
			all = append(all, hint.With(fmt.Errorf("%s: %s is also the %s of %s", l.Key, l.Address, key, n.Name.Unit()),
				"give each instance its own ports"))
		}
	}
	if err := n.sharedFolder(c); err != nil {
		all = append(all, hint.With(err, "give each instance its own data folder"))
	}
	return all
}

// sharedFolder returns an error for the first folder of chain data that both c and the neighbor use.
func (n Neighbor) sharedFolder(c *config.Config) error {
	if !c.HasNode() || !n.Config.HasNode() {
		return nil
	}
	if fsutil.SamePath(c.Node.DataDir, n.Config.Node.DataDir) {
		return fmt.Errorf("node.data_dir: %s also holds the data of %s", c.Node.DataDir, n.Name.Unit())
	}
	for _, dir := range chainFolders(c) {
		if slices.ContainsFunc(n.folders, func(other string) bool { return fsutil.SamePath(dir, other) }) {
			return fmt.Errorf("%s also holds the data of %s", dir, n.Name.Unit())
		}
	}
	return nil
}

// chainFolders returns the folders that a member's node cannot share, wherever its options put them.
func chainFolders(c *config.Config) []string {
	if !c.HasNode() {
		return nil
	}
	start, err := update.PreviewStart(c)
	if err != nil {
		return nil // that member's doctor reports it
	}
	l := start.Layout()
	return []string{l.Blocks, l.State, l.Finalizers}
}
