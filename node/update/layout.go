package update

import (
	"context"
	"os"

	"roundtable/node"
	"roundtable/node/versions"
)

// LayOut creates what a home needs to run nodeos versions: versions/genesis, and the `current` symlink that points to
// it. Existing entries are kept. A manager with a node also calls it at each start.
func LayOut(home string) error {
	_, err := layOut(versions.Config{Dir: home}, os.Environ)
	return err
}

// layOut opens a home's versions. env returns nodeos' environment, without which a binary may not find its libraries.
func layOut(cfg versions.Config, env func() []string) (*versions.Home, error) {
	cfg.Version = func(ctx context.Context, path string) (string, error) {
		v, err := node.ReadVersion(ctx, node.Program{Path: path, Env: env()})
		return v.String(), err
	}
	v, err := versions.Open(cfg)
	if err == nil {
		err = v.Ensure()
	}
	if err != nil {
		return nil, withHint(err)
	}
	return v, nil
}
