package sim

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strings"
)

// What a build may set with -ldflags "-X roundtable/cmd/simnodeos/sim.Version=v1.2.3": builds that differ in nothing else are
// what a test of upgrades wants.
var (
	// Version is what --version, get_info and the log show.
	Version = recordedVersion

	// Args, blank-separated, come before the command line's: a build with a fault of its own ("--sim-never-sync").
	Args = ""
)

const (
	recordedVersion = "v1.2.2"
	recordedCommit  = "04bdb089edc7e3c3f954e0aab4a7f3cb48635788"
)

// commit is the recorded one for the recorded version, and a made-up one for any other.
func commit() string {
	if Version == recordedVersion {
		return recordedCommit
	}
	sum := sha1.Sum([]byte(Version))
	return hex.EncodeToString(sum[:])
}

// afterSpring12 reports whether the version is one of Spring from 1.3 on.
func afterSpring12() bool {
	var major, minor int
	_, err := fmt.Sscanf(Version, "v%d.%d", &major, &minor)
	return err == nil && (major == 1 && minor > 2 || major == 2)
}

func fullVersion() string { return Version + "-" + commit() }

// builtIn puts the build's own arguments before the others.
func builtIn(args []string) []string { return append(strings.Fields(Args), args...) }
