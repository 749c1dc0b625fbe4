package node

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
)

// MaxSocketPath is the longest path of a unix socket: sun_path has 108 bytes including the terminating NUL.
const MaxSocketPath = 107

// NotInSocketPath has the characters that the gate's socket cannot have in its path, which nodeos reads as a URL in a
// config.ini.
const NotInSocketPath = "#=? \t\n\r"

// Settings are the inputs for a config.ini.
type Settings struct {
	Template string // the operator's config.ini text, may be empty; its settings are kept except those replaced below
	Args     []string

	HTTP      string // http-server-address, host:port on a loopback address; required
	P2P       string // host:port of a p2p-listen-endpoint, replacing at most one of the template's; "" keeps them all
	AgentName string // "" keeps the template's value
	Peers     []string
	Producers []string // replaces the template's producers; empty for an observer

	Keys         []string // public keys the gate signs for
	Socket       string   // the gate's unix socket, absolute
	SignerMillis int      // keosd-provider-timeout; 0 = 1600. nodeos' default of 5 loses blocks (fact 43); a negative value would hang it

	SendsTransactions bool // the manager sends transactions through this node, for [finalizer]

	Leap5 bool // the node is Leap 5 and signs through the gate, so it needs BuildLeapLogging

	DeepMind *DeepMind // for a reader, which ignores Producers and Keys; nil on other nodes

	Extra []Setting // additional settings, which replace the template's values for the same keys

	// RelaysVotes turns on vote-threads unless the operator has set it. Without that option, a non-producing node drops
	// finalizers' votes, and the producers behind it pause.
	RelaysVotes bool
}

// Built is a generated config.ini.
type Built struct {
	Text     []byte   // has private keys (BLS, and keys for peers): write it with mode 0600 and never print it
	BLSKeys  []string // public BLS keys in the template; no two members may share one (fact 36)
	Notes    []string // replaced template settings, for the log
	Replaced []string // the option that each note refers to
}

func (b *Built) replace(key, how string) {
	b.Notes = append(b.Notes, key+": "+how)
	b.Replaced = append(b.Replaced, key)
}

// ConfigError reports an invalid template, argument or setting. It never contains a private key.
type ConfigError struct {
	Key  string // the option, e.g. signature-provider
	Text string
	Hint string
}

// Error returns the option, the problem and a remedy.
func (e *ConfigError) Error() string { return "node: config: " + e.Problem() }

// Problem is like Error, but omits the prefix.
func (e *ConfigError) Problem() string {
	s := e.Key + ": " + e.Text
	if e.Hint != "" {
		s += " (" + e.Hint + ")"
	}
	return s
}

// plugins lists the plugins that the manager requires.
var plugins = []string{
	"eosio::chain_plugin", "eosio::chain_api_plugin", "eosio::producer_plugin", "eosio::producer_api_plugin",
	"eosio::net_plugin", "eosio::net_api_plugin", "eosio::db_size_api_plugin",
}

// Build creates a node's config.ini. Invalid settings return a *ConfigError.
func Build(s Settings) (Built, error) {
	template, err := ParseINI(s.Template)
	if err != nil {
		return Built{}, &ConfigError{Key: "template", Text: "config template, " + errors.Unwrap(err).Error()}
	}
	if s.SignerMillis == 0 {
		s.SignerMillis = 1600
	}
	if s.DeepMind != nil {
		if err := s.DeepMind.check(template, s.Args); err != nil {
			return Built{}, err
		}
		template = slices.DeleteFunc(template, isDeepMindOption)
		s.Producers = nil
		s.Keys = nil
		s.Extra = slices.Concat(s.Extra, s.DeepMind.settings())
	}
	if s.RelaysVotes && !slices.ContainsFunc(template, func(t Setting) bool { return t.Key == "vote-threads" }) {
		template = append(template, Setting{Key: "vote-threads", Value: "4"})
	}
	if err := s.check(template); err != nil {
		return Built{}, err
	}
	var b Built
	var out []Setting
	var peers, loaded, endpoints, addresses, categories []string
	owned := s.managedSettings()
	for _, t := range template {
		switch t.Key {
		case "plugin":
			loaded = append(loaded, strings.FieldsFunc(t.Value, func(r rune) bool {
				return strings.ContainsRune(" \t,", r)
			})...)
			continue
		case "p2p-peer-address":
			peers = append(peers, t.Value)
			continue
		case "p2p-listen-endpoint":
			endpoints = append(endpoints, t.Value)
			continue
		case "p2p-server-address":
			addresses = append(addresses, t.Value)
			continue
		case "http-category-address":
			categories = append(categories, t.Value)
			continue
		case "signature-provider":
			p, _ := parseProvider(t.Value)
			if p.bls() {
				b.BLSKeys = append(b.BLSKeys, strings.TrimRight(p.public, "="))
			} else { // Settings.check verified that this is the peer key
				t = p.forPeers()
			}
		default:
			if i := slices.IndexFunc(owned, func(o Setting) bool { return o.Key == t.Key }); i >= 0 {
				if !slices.Contains(owned, t) && t.Value != byCategory {
					b.replace(t.Key, fmt.Sprintf("%q is replaced by %s", t.Value, owned[i].Value))
				}
				continue
			}
		}
		out = append(out, t)
	}
	loaded = union(loaded, plugins)
	if len(categories) > 0 {
		if categories, err = categoryAddresses(categories, s.HTTP, loaded); err != nil {
			return Built{}, err
		}
		owned[0].Value = byCategory
	}
	out = append(out, owned...)
	endpoints, addresses, note, err := p2pEndpoints(endpoints, addresses, s.P2P)
	if err != nil {
		return Built{}, err
	}
	if note != "" {
		b.replace("p2p-listen-endpoint", note)
	}
	peers = union(peers, s.Peers)
	out = slices.DeleteFunc(out, func(t Setting) bool { // nodeos refuses an address that is in both lists
		_, address, _ := strings.Cut(t.Value, ",")
		both := t.Key == "p2p-auto-bp-peer" && slices.Contains(peers, address)
		if both {
			b.replace(t.Key, fmt.Sprintf("%q is omitted because it is also a p2p-peer-address", t.Value))
		}
		return both
	})
	for _, l := range []struct {
		key    string
		values []string
	}{
		{"http-category-address", categories}, {"p2p-listen-endpoint", endpoints}, {"p2p-server-address", addresses},
		{"plugin", loaded}, {"p2p-peer-address", peers},
	} {
		for _, v := range l.values {
			out = append(out, Setting{Key: l.key, Value: v})
		}
	}
	for _, key := range s.Keys {
		// Pass only the socket path. With a URL path appended, nodeos hangs at 100% CPU (fact 47).
		out = append(out, Setting{Key: "signature-provider", Value: key + "=KEOSD:unix://" + s.Socket})
	}
	text, err := nodeargs.FormatINI(out)
	if err != nil {
		return Built{}, &ConfigError{Key: "settings", Text: err.Error()}
	}
	b.Text = append([]byte("# Written by roundtable before each start of nodeos; change the template instead.\n"), text...)
	return b, nil
}

func (s Settings) managedSettings() []Setting {
	all := []Setting{
		{Key: "http-server-address", Value: s.HTTP},
		{Key: "pause-on-startup", Value: "true"},
		{Key: "keosd-provider-timeout", Value: strconv.Itoa(s.SignerMillis)},
	}
	if s.AgentName != "" {
		all = append(all, Setting{Key: "agent-name", Value: s.AgentName})
	}
	for _, p := range s.Producers {
		all = append(all, Setting{Key: "producer-name", Value: p})
	}
	return append(all, s.Extra...)
}

// union concatenates a and b, dropping duplicates and empty strings.
func union(a, b []string) []string {
	var all []string
	for _, v := range slices.Concat(a, b) {
		if v != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

// check refuses settings that would bypass the fence or break nodeos.
func (s Settings) check(template []Setting) error {
	if err := checkArgs(s.Args); err != nil {
		return &ConfigError{Key: "node.args", Text: err.Error()}
	}
	if err := checkHTTP("http-server-address", s.HTTP); err != nil {
		return err
	}
	if s.SendsTransactions {
		if err := checkAcceptsTransactions(slices.Concat(template, s.Extra), s.Args); err != nil {
			return err
		}
	}
	if s.SignerMillis < 0 || s.SignerMillis > 2000 {
		return &ConfigError{Key: "keosd-provider-timeout", Text: fmt.Sprintf("%d ms", s.SignerMillis),
			Hint: "use 1 to 2000; without a limit, a stuck signer blocks nodeos' main thread"}
	}
	deepMind := nodeargs.Parse(s.Args).Has("deep-mind")
	gossipEnabled := slices.ContainsFunc(template, func(t Setting) bool { return t.Key == "p2p-bp-gossip-endpoint" })
	categories := slices.ContainsFunc(template, func(t Setting) bool { return t.Key == "http-category-address" })
	for _, t := range slices.Concat(template, s.Extra) {
		if nodeargs.IsPath(t.Key) {
			if _, err := nodeargs.Path(t.Value); err != nil {
				return &ConfigError{Key: t.Key, Text: fmt.Sprintf("the path %s %v", t.Value, err)}
			}
		}
		switch t.Key {
		case "signature-provider":
			if err := s.checkProvider(t.Value, gossipEnabled); err != nil {
				return err
			}
		case "producer-name":
			if len(s.Producers) == 0 {
				return &ConfigError{Key: "producer-name",
					Text: t.Value + " is in the template, but the manager has no producer configured",
					Hint: "list the producers in node.producers"}
			}
		case "deep-mind":
			on, ok := nodeargs.Bool(t.Value)
			deepMind = deepMind || on || !ok
		case "unix-socket-path":
			if categories {
				return &ConfigError{Key: t.Key, Text: "nodeos does not accept it together with http-category-address", Hint: "write http-category-address = CATEGORY,./" + strings.TrimPrefix(t.Value, "./") + " for each category"}
			}
		case "read-only-threads", "transaction-retry-max-storage-size-gb", "read-mode", "validation-mode":
			if len(s.Producers) > 0 && !mayProduce(t) {
				return &ConfigError{Key: t.Key, Text: t.Value + " is not allowed on a producer: nodeos would not start", Hint: "remove the line, or use it in a cluster without a producer"}
			}
		case "snapshot", "genesis-json", "genesis-timestamp":
			return &ConfigError{Key: t.Key, Text: "nodeos does not accept it in a config.ini",
				Hint: "remove the line; [bootstrap] in config.toml sets a node's initial data"}
		case "replay-blockchain", "hard-replay-blockchain", "truncate-at-block", "delete-all-blocks", "delete-state-history":
			return &ConfigError{Key: t.Key, Text: "it is a one-time option, " +
				"and nodeos does not accept it in a config.ini",
				Hint: "remove the line"}
		case "logconf":
			return &ConfigError{Key: t.Key, Text: "the manager owns logging.json: " +
				"the gate needs it to read nodeos' slot lines", Hint: "put additions in the logging template"}
		}
	}
	if len(s.Keys) > 0 {
		if err := CheckSocket(s.Socket); err != nil {
			return err
		}
	}
	switch {
	case len(s.Producers) == 0:
		return nil
	case deepMind:
		return &ConfigError{Key: "deep-mind", Text: "a producing node cannot run deep-mind; nodeos refuses it too", Hint: "run deep-mind on an observer"}
	case len(s.Keys) == 0:
		return &ConfigError{Key: "signature-provider", Text: "producers are configured, but no signing key is set",
			Hint: "configure [signer]"}
	}
	return nil
}

// mayProduce reports whether nodeos accepts the setting together with a producer-name (Spring's source,
// chain_plugin.cpp and producer_plugin.cpp).
func mayProduce(t Setting) bool {
	switch t.Key {
	case "read-only-threads":
		return t.Value == "0"
	case "read-mode":
		return t.Value != "irreversible"
	case "validation-mode":
		return t.Value != "light"
	}
	return false
}

// checkHTTP requires host:port on a loopback address. Given a port above 65535, nodeos silently serves no HTTP.
func checkHTTP(key, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return &ConfigError{Key: key, Text: fmt.Sprintf("%q is not host:port", addr), Hint: "e.g. 127.0.0.1:8888"}
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return &ConfigError{Key: key, Text: fmt.Sprintf("%q has no valid port", addr), Hint: "use a port from 1 to 65535"}
	}
	if !netutil.IsLoopback(host) {
		return &ConfigError{Key: key, Text: addr + " would let anyone pause and resume this producer", Hint: "use a loopback address"}
	}
	return nil
}

// CheckSocket requires an absolute path that is valid in a socket address and a config.ini.
func CheckSocket(path string) error {
	switch {
	case !filepath.IsAbs(path):
		return &ConfigError{Key: "socket", Text: fmt.Sprintf("%q is not absolute", path)}
	case len(path) > MaxSocketPath:
		return &ConfigError{Key: "socket", Text: fmt.Sprintf("%s has %d bytes, but a unix socket's path allows at most %d", path, len(path), MaxSocketPath), Hint: "use a shorter manager.home"}
	case strings.ContainsAny(path, NotInSocketPath):
		return &ConfigError{Key: "socket", Text: fmt.Sprintf("%q contains a character that is not allowed in a config.ini or a URL", path)}
	}
	return nil
}

// IsConfigError reports whether err is a configuration error, which a retry cannot fix.
func IsConfigError(err error) bool {
	var e *ConfigError
	return errors.As(err, &e)
}
