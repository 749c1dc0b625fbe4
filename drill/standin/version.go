package standin

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"strings"
)

// A build may set these with -ldflags "-X roundtable/drill/standin.Version=v1.2.3". Upgrade tests need builds that
// differ in nothing else.
var (
	// Version is what --version, get_info and the log show.
	Version = recordedVersion

	// Args holds space-separated arguments to prepend to the command line, so that a build can have a built-in fault
	// ("--sim-never-sync").
	Args = ""
)

const (
	recordedVersion = "v1.2.2"
	recordedCommit  = "04bdb089edc7e3c3f954e0aab4a7f3cb48635788"
)

// commit returns the real commit hash for recordedVersion, and a made-up one for any other.
func commit() string {
	if Version == recordedVersion {
		return recordedCommit
	}
	sum := sha1.Sum([]byte(Version))
	return hex.EncodeToString(sum[:])
}

// afterSpring12 reports whether the version is Spring 1.3 or a later 1.x or 2.x.
func afterSpring12() bool {
	var major, minor int
	_, err := fmt.Sscanf(Version, "v%d.%d", &major, &minor)
	return err == nil && ((major == 1 && minor > 2) || major == 2)
}

func fullVersion() string { return Version + "-" + commit() }

func withBuildArgs(args []string) []string { return append(strings.Fields(Args), args...) }
