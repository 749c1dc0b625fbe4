// Package versions manages the nodeos versions in a manager's home and selects the one to run:
//
//	HOME/versions/genesis/run.toml         the first version; by default it runs config.toml's node.path
//	HOME/versions/<tag>/run.toml           what to run: binaries, arguments, lines of config.ini, sidecars
//	HOME/current -> versions/<tag>         replaced by rename(2), so that it is valid at every moment
//	HOME/downloads/<tag>/                  downloads in progress, which resume after an interruption
//
// It fetches versions from files, URLs and releases, and rejects those that have the wrong checksum, contain paths
// outside their folder, or report a version other than their tag. A version becomes visible only when it is complete.
// `current` is only a cache: the replicated state determines which version a member runs.
//
// It does not depend on raft, leases or a running node. It never changes an installed version, and starts or stops no
// process except through Config.Version, which queries a binary's version. It never shows a token or a URL's query
// string.
//
// Read home.go first (the folder), then run.go (run.toml) and stage.go (installing a version).
package versions
