package running

import (
	"slices"
	"strings"

	"roundtable/node/options"
)

// short are nodeos' short options.
var short = map[byte]string{
	'c': "config", 'd': "data-dir", 'l': "logconf", 'p': "producer-name", 'e': "enable-stale-production", 'x': "pause-on-startup", 'h': "help", 'v': "version",
}

// switches take no value on the command line.
var switches = []string{"enable-stale-production", "pause-on-startup", "help", "version"}

// interpreted are the options that Roundtable looks for. nodeos accepts any unambiguous beginning of an option, such as
// --hard-replay, so an argument that it has accepted can only be the beginning of one of them.
var interpreted = []string{
	"data-dir", "config", "config-dir", "logconf", "plugin", "producer-name", "signature-provider", "pause-on-startup",
	"http-server-address", "http-category-address", "unix-socket-path", "p2p-listen-endpoint", "p2p-bp-gossip-endpoint",
	"access-control-allow-origin", "access-control-allow-headers", "access-control-allow-credentials",
	"access-control-max-age", "max-body-size",
	"blocks-dir", "blocks-retained-dir", "blocks-archive-dir", "state-dir", "finalizers-dir", "snapshots-dir", "trace-dir",
	"protocol-features-dir", "state-history-dir", "state-history-retained-dir", "state-history-archive-dir",
	"state-history-unix-socket-path", "state-history-endpoint", "trace-rpc-abi",
	"snapshot", "genesis-json", "genesis-timestamp", "delete-all-blocks", "delete-state-history", "replay-blockchain",
	"hard-replay-blockchain", "truncate-at-block", "terminate-at-block", "force-all-checks",
}

// FullName returns the option among names that an argument abbreviates, or the argument's own name.
func FullName(key string, names []string) string {
	longer := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !strings.HasPrefix(name, key) })
	if len(longer) != 1 {
		return key
	}
	return longer[0]
}

// composing are the options whose values add up over the command line and config.ini; with all others the command line wins.
var composing = []string{
	"action-blacklist", "actor-blacklist", "actor-whitelist", "checkpoint", "contract-blacklist", "contract-whitelist",
	"disable-subjective-account-billing", "eos-vm-oc-whitelist", "greylist-account", "http-alias", "key-blacklist", "p2p-auto-bp-peer",
	"p2p-bp-gossip-endpoint", "p2p-peer-address", "peer-key", "peer-private-key", "plugin", "producer-name", "profile-account",
	"sender-bypass-whiteblacklist", "signature-provider", "trace-rpc-abi", "trusted-producer",
}

// Arguments reads the command line of a nodeos that has accepted it. Short options get their long names; an option with several values
// (`-p alpha beta`) is repeated.
func Arguments(args []string) []options.Setting {
	var all []options.Setting
	open := "" // takes the next argument that is no option
	valued := false
	for _, a := range args {
		var key, value string
		var joined bool
		switch {
		case strings.HasPrefix(a, "--"):
			key, value, joined = strings.Cut(a[2:], "=")
		case len(a) > 1 && a[0] == '-' && short[a[1]] != "":
			for len(a) > 2 && slices.Contains(switches, short[a[1]]) { // -ep x is -e -p x
				all = append(all, options.Setting{Key: short[a[1]]})
				a = "-" + a[2:]
			}
			key, value, joined = short[a[1]], strings.TrimPrefix(a[2:], "="), len(a) > 2
		case open != "" && valued:
			all = append(all, options.Setting{Key: open, Value: a})
			continue
		case open != "":
			all[len(all)-1].Value, valued = a, true
			continue
		default:
			continue
		}
		key = FullName(key, interpreted)
		all = append(all, options.Setting{Key: key, Value: value})
		open, valued = key, joined
	}
	return all
}

// merge lays the command line over config.ini, as nodeos does.
func merge(given, file []options.Setting) []options.Setting {
	all := slices.DeleteFunc(slices.Clone(file), func(s options.Setting) bool {
		return !Composes(s.Key) && slices.ContainsFunc(given, func(g options.Setting) bool { return g.Key == s.Key })
	})
	return append(all, given...)
}

// Composes reports whether the values of an option on the command line are added to those in config.ini.
func Composes(key string) bool { return slices.Contains(composing, key) }
