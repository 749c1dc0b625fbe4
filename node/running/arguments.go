package running

import (
	"slices"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/node/options"
)

// FullName returns the option in names that key abbreviates, or else key itself.
func FullName(key string, names []string) string {
	return nodeargs.FullNameIn(key, slices.Values(names))
}

// Arguments parses a running nodeos' command line. Short and abbreviated options get their full names; an option with
// several values (`-p alpha beta`) is repeated.
func Arguments(args []string) []options.Setting { return nodeargs.Parse(args).Settings() }

// Composes reports whether the values of an option on the command line are added to those in config.ini.
func Composes(key string) bool { return nodeargs.Composes(key) }
