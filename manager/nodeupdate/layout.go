package nodeupdate

import (
	"context"

	"roundtable/node"
	"roundtable/node/versions"
)

// LayOut creates what a home needs to run nodeos versions: versions/genesis, and the `current` symlink that points to
// it. Existing entries are kept. A manager with a node also calls it at each start.
func LayOut(home string) error {
	_, err := layOut(home, nil)
	return err
}

func layOut(home string, reserved func(dir string) uint64) (*versions.Home, error) {
	v, err := versions.Open(versions.Config{Dir: home, Reserved: reserved, Version: func(ctx context.Context, path string) (string, error) {
		v, err := node.ReadVersion(ctx, path)
		return v.String(), err
	}})
	if err == nil {
		err = v.Ensure()
	}
	if err != nil {
		return nil, withHint(err)
	}
	return v, nil
}
