package update

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"roundtable/chain/nodeargs"
)

// checkStateSize rejects a new state size that cannot fit in memory. The node's current setting is never rejected.
func (u *Updater) checkStateSize(next builtFiles, previous configuration, v version) error {
	if current, err := previous.build(u.Settings, v); err == nil && current.state == next.state {
		return nil
	}
	if err := next.state.Check(os.DirFS("/")); err != nil {
		return fmt.Errorf("%w; lower it in %s", err, next.sizeSource)
	}
	return nil
}

// sizeSource names the layer that sets the state's size.
func (c configuration) sizeSource(v version) string {
	switch sets := func(texts ...string) bool {
		return strings.Contains(strings.Join(texts, " "), nodeargs.StateSizeOption)
	}; {
	case sets(c.Args...):
		return "node.args"
	case sets(v.Overlay) || sets(v.Args...):
		return "the version's run.toml"
	case sets(c.Overlay):
		return "the overlay: roundtable config set --overlay FILE"
	}
	return cmp.Or(c.from, "node.config_template")
}

func stateOf(ini []byte, args []string) nodeargs.StateSetup {
	return nodeargs.StateSetupOf(settingsOf(ini, args))
}
