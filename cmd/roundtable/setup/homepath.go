package setup

import (
	"cmp"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/fsutil"
	"roundtable/node"
)

// checkHomePath refuses a path in which a member that signs could not run, because nodeos would not find its gate.
func (opts Options) checkHomePath() error {
	if !opts.Signs() {
		return nil
	}
	path, err := fsutil.Abs(cmp.Or(opts.Mounted, opts.Dir, opts.Home))
	if err != nil {
		return err
	}
	i := strings.IndexAny(path, node.NotInSocketPath)
	if i < 0 {
		return nil
	}
	advice := "choose a path without white space, #, = or ?"
	if opts.Dir != "" && opts.Mounted == "" {
		advice += "; if the homes will run elsewhere, name that place with --at"
	}
	return exit.Usagef(advice, "%s cannot be a home: nodeos' config.ini must name the gate's socket there, "+
		"in a URL that cannot have %q", path, path[i])
}
