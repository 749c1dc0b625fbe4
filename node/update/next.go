package update

import (
	"cmp"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/node"
)

// Next returns what the node gets at its next start: the adopted configuration, with the lines and arguments of the
// current version. It needs no config.ini, and ignores an edit that has not been rolled out. Config may contain private
// keys, and lacks the lists of accounts. Next never blocks.
func (u *Updater) Next() node.Setup { return *u.nextSetup.Load() }

// publishNext updates Next's result. The caller holds u.mu, unless nothing is running yet.
func (u *Updater) publishNext() { u.nextSetup.Store(new(u.setupOf(u.adopted, u.currentVersion()))) }

// currentVersion returns the version that `current` points to or, while that is broken, the one of the last start. The
// caller holds u.mu, unless nothing is running yet.
func (u *Updater) currentVersion() version {
	v, err := u.version("")
	if err != nil {
		return u.starting
	}
	return v
}

// setupOf returns the setup of a node with this configuration and version. If no config.ini can be built, for example
// while a signer's keys are unknown, it has only the operator's lines.
func (u *Updater) setupOf(c configuration, v version) node.Setup {
	text, _ := c.lines(v) // build reports invalid lines
	if b, err := c.build(u.Settings, v); err == nil {
		text = string(b.Text)
	}
	lines, _ := nodeargs.ParseINI(text) // generated, so always valid
	program := node.Program{Tag: v.Tag, Path: cmp.Or(v.Binary, c.Path), Args: slices.Concat(c.Args, v.Args)}
	return node.Setup{Program: program, DataDir: u.Config().Node.DataDir, Config: nodeargs.WithoutAccountLists(lines)}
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

// settingsOf returns the settings in effect for a generated config.ini and these arguments.
func settingsOf(ini []byte, args []string) []node.Setting {
	lines, _ := nodeargs.ParseINI(string(ini)) // nodeos does not start with an invalid file
	return node.Setup{Config: lines, Program: node.Program{Args: args}}.Settings()
}
