package attach

import (
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
)

// The manager needs APIs that control the node. A proxy may forward everything on the old port or socket, even on
// loopback, so those addresses must not gain these APIs. nodeos can limit an address to certain API categories.

// managerPlugins are the API plugins that the manager enables.
var managerPlugins = []string{"chain_api_plugin", "producer_api_plugin", "net_api_plugin", "db_size_api_plugin"}

// hasHTTP reports whether the old node has an API, or an HTTP address that a proxy may already point to.
func (p *Plan) hasHTTP() bool {
	has := func(c nodeargs.Category) bool { return p.Node.Has(c.Plugin) }
	return p.Node.Get("http-server-address") != "" || slices.ContainsFunc(nodeargs.Categories, has)
}

// keepAPIsAt adds config.ini template lines that serve the old node's API categories at an address. Categories that
// control the node are kept only if the address is local.
func (p *Plan) keepAPIsAt(address string, local bool) {
	s := p.Settings
	var kept []string
	for _, c := range nodeargs.Categories {
		switch {
		case !p.Node.Has(c.Plugin):
		case c.Private && !local:
			s.drop("%s no longer serves the API category %s, which controls the node", address, c.Name)
		default:
			kept = append(kept, c.Name)
			s.Template += "http-category-address = " + c.Name + "," + address + "\n"
		}
	}
	if len(kept) == 0 {
		s.drop("%s is closed: none of its APIs can safely stay there", address)
		return
	}
	s.change("%s exposes no new API: http-category-address limits it to %s", address, strings.Join(kept, ", "))
}

// keepSocket replaces unix-socket-path, which serves every API, with the categories that the old node has.
func (p *Plan) keepSocket() {
	var path string
	lines := slices.DeleteFunc(strings.SplitAfter(p.Settings.Template, "\n"), func(line string) bool {
		parsed, _ := nodeargs.ParseINI(line) // already validated by the converter
		value, found := nodeargs.Lookup(parsed, "unix-socket-path")
		if found {
			path = value
		}
		return found
	})
	if path == "" {
		return
	}
	if !filepath.IsAbs(path) {
		path = "./" + filepath.Clean(path)
	}
	p.Settings.Template = strings.Join(lines, "")
	p.keepAPIsAt(path, true)
}
