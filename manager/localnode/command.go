package localnode

import (
	"regexp"
	"strings"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/nodehistory"
)

// harmless matches values that are never secret, whatever the option.
var harmless = regexp.MustCompile(`^(-?[0-9]{1,12}|true|false)$`)

// Command is the command line of the last start, without arguments for that start only; "" before the first one. Paths, numbers and switches
// are shown; any other value may be secret, such as a key.
func (n *Node) Command() string {
	p := n.program.Load()
	if p == nil {
		return ""
	}
	words := []string{p.Path}
	words = append(words, nodeargs.Managed(n.cfg.Node.ConfigDir, n.cfg.Node.DataDir)...)
	words = append(words, nodeargs.Parse(p.Args).MapValues(shown).Args()...)
	return strings.Join(words, " ")
}

// Options returns the settings of the last start, from config.ini and the command line. Their values may be secret.
func (n *Node) Options() []nodeargs.Setting {
	args := n.cfg.Node.Args
	if p := n.program.Load(); p != nil {
		args = p.Args
	}
	return nodehistory.Load(n.cfg.Node.ConfigDir, n.cfg.Node.DataDir, "", args).Settings
}

func shown(key, value string) string {
	if nodeargs.IsPath(key) || harmless.MatchString(value) {
		return value
	}
	return "***"
}
