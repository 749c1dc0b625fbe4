// Package neighbor finds what a manager would share with the other instances on its host: ports, data or a user.
package neighbor

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"roundtable/config"
	"roundtable/internal/antelope/nodedirs"
	"roundtable/internal/feature/instance"
	"roundtable/internal/lib/hint"
)

// Neighbor is another instance on this host, running or not.
type Neighbor struct {
	Name   instance.Name
	UID    int            // the home's owner
	Config *config.Config // nil if unreadable; reading usually requires root
}

// Find returns the instances installed under root, except the one in home.
func Find(root, home string) ([]Neighbor, error) {
	installed, err := instance.List(root)
	if err != nil {
		return nil, err
	}
	var all []Neighbor
	for _, other := range installed {
		if nodedirs.Resolve(other.Home) == nodedirs.Resolve(home) {
			continue
		}
		n := Neighbor{Name: other.Name, UID: -1}
		if info, err := os.Stat(other.Home); err == nil {
			n.UID = int(info.Sys().(*syscall.Stat_t).Uid)
		}
		n.Config, _ = config.Load(filepath.Join(other.Home, "config.toml"), nil, nil) // invalid configs have ports too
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
	if c.HasNode() && n.Config.HasNode() && nodedirs.Resolve(c.Node.DataDir) == nodedirs.Resolve(n.Config.Node.DataDir) {
		all = append(all, hint.With(fmt.Errorf("node.data_dir: %s also holds the data of %s", c.Node.DataDir, n.Name.Unit()),
			"give each instance its own data folder"))
	}
	return all
}
