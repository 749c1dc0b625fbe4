package update

import (
	"maps"
	"slices"
	"strings"
)

// managerOnlyEnv lists the environment variables meant for Roundtable rather than nodeos: tokens, and the service
// manager's sockets.
var managerOnlyEnv = []string{"ROUNDTABLE_", "NOTIFY_SOCKET=", "WATCHDOG_", "LISTEN_", "JOURNAL_STREAM="}

// nodeEnv returns nodeos' environment: the manager's environment minus Roundtable's variables, plus the configured
// ones.
func nodeEnv(environ []string, added map[string]string) []string {
	env := slices.DeleteFunc(slices.Clone(environ), func(v string) bool {
		return slices.ContainsFunc(managerOnlyEnv, func(prefix string) bool { return strings.HasPrefix(v, prefix) })
	})
	for _, name := range slices.Sorted(maps.Keys(added)) {
		env = append(env, name+"="+added[name])
	}
	return env
}
