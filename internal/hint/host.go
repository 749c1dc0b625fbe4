package hint

import "regexp"

var hostCommand = regexp.MustCompile(
	`^ (backup check|certificate|config check|doctor|finalizer|home|init|notify|reload)\b`)

// NeedsHost reports whether a command acts on the local member rather than on the cluster. args starts with a space.
func NeedsHost(args string) bool { return hostCommand.MatchString(args) }
