package nodeupdate

import (
	"os"

	"roundtable/internal/nodeargs"
	"roundtable/internal/statesize"
)

// checkStateSize refuses a change to a state that cannot fit into memory. What the node already has is never refused.
func (u *Updater) checkStateSize(next built, former configuration, v version) error {
	if present, err := former.build(u.Settings, v); err == nil && present.state == next.state {
		return nil
	}
	return next.state.Check(os.DirFS("/"))
}

func stateOf(ini []byte, args []string) statesize.Setup {
	file, _ := nodeargs.ParseINI(string(ini)) // node.Build has written it
	return statesize.Of(nodeargs.Merge(file, nodeargs.Parse(args)))
}
