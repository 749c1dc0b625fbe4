package runner

import (
	"roundtable/chain/nodeargs"
	"roundtable/internal/fsutil"
)

// withFilesInHome makes a relative --snapshot or --genesis-json start in the home, like any path in config.toml. nodeos
// would look in the service's folder, so a file that exists there, or nowhere, stays as it is written.
func withFilesInHome(home string, args []string) []string {
	changed := false
	line := nodeargs.Parse(args).MapValues(func(name, value string) string {
		if name != "snapshot" && name != "genesis-json" {
			return value
		}
		file, err := nodeargs.Path(value)
		if err != nil || fsutil.IsPresent(file) { // the current folder may be closed to the manager
			return value
		}
		inHome := fsutil.PathInFile(home, file).Path
		if !fsutil.IsPresent(inHome) {
			return value
		}
		changed = true
		if _, err := nodeargs.Path(inHome); err != nil {
			return nodeargs.QuotePath(inHome)
		}
		return inHome
	})
	if !changed {
		return args
	}
	return line.Args()
}
