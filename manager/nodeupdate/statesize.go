package nodeupdate

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/statesize"
)

// checkStateSize refuses a new state size that cannot fit into memory. The node's current setting is never refused.
func (u *Updater) checkStateSize(next built, former configuration, v version) error {
	if present, err := former.build(u.Settings, v); err == nil && present.state == next.state {
		return nil
	}
	if err := next.state.Check(os.DirFS("/")); err != nil {
		return fmt.Errorf("%w; lower it in %s", err, next.sizeSource)
	}
	return nil
}

// sizeSource names the layer that sets the state's size.
func (c configuration) sizeSource(v version) string {
	switch sets := func(texts ...string) bool { return strings.Contains(strings.Join(texts, " "), statesize.Option) }; {
	case sets(c.Args...):
		return "node.args"
	case sets(v.Overlay) || sets(v.Args...):
		return "the version's run.toml"
	case sets(c.Overlay):
		return "the overlay: roundtable config set --overlay FILE"
	}
	return cmp.Or(c.from, "node.config_template")
}

func stateOf(ini []byte, args []string) statesize.Setup {
	file, _ := nodeargs.ParseINI(string(ini)) // node.Build has written it
	return statesize.Of(nodeargs.Merge(file, nodeargs.Parse(args)))
}
