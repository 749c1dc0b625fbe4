package nodeupdate

import (
	"cmp"
	"slices"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/node"
)

// Next returns what the node gets at its next start: the adopted configuration, with the lines and arguments of the
// current version. It needs no config.ini, and ignores an edit that has not been rolled out. Config lacks the manager's
// own settings, and may contain private keys. Next never blocks.
func (u *Updater) Next() node.Setup { return *u.nextSetup.Load() }

// publishNext updates Next's result. The caller holds u.mu, unless nothing is running yet.
func (u *Updater) publishNext() {
	v, err := u.version("")
	if err != nil {
		v = u.starting // the node cannot start with a broken version, and its data stays where it is
	}
	u.nextSetup.Store(new(u.setupOf(u.adopted, v)))
}

// setupOf returns the setup of a node with this configuration and version.
func (u *Updater) setupOf(c configuration, v version) node.Setup {
	text, _ := c.lines(v) // the node cannot start with invalid lines, and build reports them
	lines, _ := nodeargs.ParseINI(text)
	for _, peer := range c.Peers {
		lines = append(lines, node.Setting{Key: "p2p-peer-address", Value: peer})
	}
	program := node.Program{Tag: v.Tag, Path: cmp.Or(v.Binary, c.Path), Args: slices.Concat(c.Args, v.Args)}
	return node.Setup{Program: program, DataDir: u.Config().Node.DataDir, Config: lines}
}

// lines merges the operator's layers of config.ini. Later ones take precedence: the template, the cluster's overlay,
// the version's lines.
func (c configuration) lines(v version) (string, error) {
	return node.Lay(
		node.Layer{Name: cmp.Or(c.from, "node.config_template"), Text: c.Template},
		node.Layer{Name: inOverlay, Text: c.Overlay},
		node.Layer{Name: "config of run.toml, version " + v.Tag, Text: v.Overlay},
	)
}
