package update

import (
	"context"
	"io"
	"os"

	"roundtable/config"
	"roundtable/node/versions"
)

// StageFile installs a package or an archive of nodeos in a home, for a later upgrade. See versions.Home.StageFile.
func StageFile(ctx context.Context, c *config.Config, asset io.Reader, name, tag string) (versions.Staged, error) {
	home, err := layOut(versions.Config{Dir: c.Manager.Home}, func() []string { return nodeEnv(os.Environ(), c.Node.Env) })
	if err != nil {
		return versions.Staged{}, err
	}
	staged, err := home.StageFile(ctx, asset, name, tag)
	if err != nil {
		return staged, withHint(err)
	}
	return staged, nil
}
