package local

import (
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
)

// Command returns the command line of the last start, without one-off arguments, or "" before the first start. It has
// only harmless values.
func (n *Node) Command() string {
	p := n.program.Load()
	if p == nil {
		return ""
	}
	masked := nodeargs.Parse(p.Args).MapValues(maskValue).Args()
	words := append([]string{p.Path}, nodeargs.WithManaged(n.cfg.Node.ConfigDir, n.cfg.Node.DataDir, masked)...)
	return strings.Join(words, " ")
}

// Options returns the settings of the last start, from config.ini and the command line, without the lists of
// accounts in the file. Their values may be secret.
func (n *Node) Options() []nodeargs.Setting {
	args := n.cfg.Node.Args
	if p := n.program.Load(); p != nil {
		args = p.Args
	}
	return nodefiles.LoadHistorySetup(n.cfg.Node.ConfigDir, n.cfg.Node.DataDir, "", args).Settings
}

func maskValue(key, value string) string {
	if (nodeargs.Setting{Key: key, Value: value}).IsHarmless() {
		return value
	}
	return "***"
}
