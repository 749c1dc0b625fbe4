package health

// Problems is a set of problems that a member has at the moment. A configuration problem raises one alarm when it
// begins, and stays in the report until it is fixed.
type Problems uint8

// The possible problems. Their values are part of the gossip format.
const (
	ConfigInvalid       Problems = 1 << iota // config.toml was rejected, and the manager would not start with it
	BackupFileMissing                        // a file that backups need cannot be used
	NodeConfigInvalid                        // the configuration for nodeos was rejected
	ConfigMapUnreadable                      // the ConfigMap with nodeos' configuration cannot be read
	FeatureStopped                           // an optional feature has panicked, and is off until the manager restarts
	NodeOutdated                             // its node runs with settings that keep the gate from signing
	NodeDamaged                              // its node cannot load its state, and has nothing to rebuild it from
)

// If returns p if present is true, and the empty set otherwise.
func (p Problems) If(present bool) Problems {
	if present {
		return p
	}
	return 0
}
