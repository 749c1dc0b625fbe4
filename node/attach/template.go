package attach

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"roundtable/chain/k1"
	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/node/attach/running"
	"roundtable/node/nodelog"
)

// oneTimeOptions are meant for a single start. If repeated, they would destroy or replace data, stop the node, or be
// rejected.
var oneTimeOptions = []string{
	"snapshot", "genesis-json", "genesis-timestamp", "delete-all-blocks", "delete-state-history", "replay-blockchain",
	"hard-replay-blockchain", "truncate-at-block", "terminate-at-block",
}

func oneTimeOptionNames(n *running.Node) (names []string) {
	for _, s := range n.Settings {
		if slices.Contains(oneTimeOptions, s.Key) && !slices.Contains(names, s.Key) {
			names = append(names, s.Key)
		}
	}
	return names
}

// managedOptions lists the options that the manager sets itself. The values are shown in the plan.
var managedOptions = map[string]string{
	"producer-name": "cluster.producers", "pause-on-startup": "set by Roundtable",
	"keosd-provider-timeout": "set by Roundtable",
}

// Settings is nodeos' configuration converted for Roundtable.
type Settings struct {
	Template string   // lines for node.config_template, including BLS keys
	Args     []string // for node.args
	Keys     string   // text of the key file; secret
	Public   []string // the public keys of Keys
	Keosd    string   // for signer.url
	Changes  []string // descriptions of the changes, without secrets

	dropped   []string // what is not carried over, without secrets
	warnings  []string // what the operator must see to, without secrets
	keosdKeys []string // the public keys that the old node signs with through keosd
	reads     []string // files that the node must be able to read
	sockets   []string // sockets that the node creates
}

func (s *Settings) change(format string, args ...any) { addPlanLine(&s.Changes, format, args...) }

func (s *Settings) drop(format string, args ...any) { addPlanLine(&s.dropped, format, args...) }

func addPlanLine(lines *[]string, format string, args ...any) {
	if text := nodelog.Mask(fmt.Sprintf(format, args...)); !slices.Contains(*lines, text) {
		*lines = append(*lines, text)
	}
}

// converter turns config.ini and the command line into the lines of a template.
type converter struct {
	node      *running.Node
	chainKeys []string          // the on-chain block-signing keys; nil if unknown
	moved     map[string]string // see dataLayout.moved
	usage     usage
	lines     []string
	s         *Settings
}

// convert converts the text of config.ini. Comments are kept, with any keys masked.
func (c *converter) convert(text string) error {
	given := nodeargs.Parse(c.node.Args).Settings()
	for i, g := range given {
		given[i].Key = nodeargs.FullNameIn(g.Key, maps.Keys(c.usage)) // this build may have other options
	}
	overridden := func(key string) bool {
		return !nodeargs.Composes(key) && slices.ContainsFunc(given, func(g nodeargs.Setting) bool { return g.Key == key })
	}
	for line := range strings.SplitSeq(strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n"), "\n") {
		parsed, err := nodeargs.ParseINI(line)
		switch {
		case err != nil:
			return fmt.Errorf("%s: a line is not `key = value`", c.node.ConfigFile)
		case len(parsed) == 0:
			c.lines = append(c.lines, nodelog.Mask(line))
		case overridden(parsed[0].Key):
			c.s.change("%s: overridden by the command line", parsed[0].Key)
		default:
			if err := c.convertSetting(parsed[0], line); err != nil {
				return err
			}
		}
	}
	for _, g := range given {
		if err := c.convertArgument(g); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.moved)) {
		c.lines = append(c.lines, key+" = "+nodeargs.QuotePath(c.moved[key]))
		c.s.change("%s: %s, the folder's path on this host", key, c.moved[key])
	}
	c.s.Template = strings.Join(c.lines, "\n") + "\n"
	if c.s.Keys != "" && c.s.Keosd != "" {
		return &Problem{
			"config.ini has both a block-signing private key and a keosd",
			"Roundtable can use only one: remove the signature-provider lines that are not used",
		}
	}
	return nil
}

func (c *converter) convertArgument(g nodeargs.Setting) error {
	switch {
	case slices.Contains([]string{"config-dir", "data-dir", "config", "logconf"}, g.Key):
		return nil
	case strings.Contains(g.Value, "#") && !slices.Contains(oneTimeOptions, g.Key): // "#" starts a comment
		c.s.Args = append(c.s.Args, "--"+g.Key+"="+g.Value)
		return nil
	case g.Key == "force-all-checks": // not allowed in config.ini
		c.s.Args = append(c.s.Args, "--"+g.Key)
		return nil
	case g.Value == "" && !c.usage[g.Key]:
		g.Value = "true"
	}
	return c.convertSetting(g, strings.TrimSpace(g.Key+" = "+g.Value))
}

// convertSetting converts a setting; line is its original text.
func (c *converter) convertSetting(s nodeargs.Setting, line string) error {
	switch {
	case slices.Contains(oneTimeOptions, s.Key):
		c.s.drop("--%s: it is a one-time option", s.Key)
		return nil
	case s.Key == "signature-provider":
		return c.convertProvider(s.Value, line)
	case s.Key == "private-key": // EOSIO 1.x format: ["PUBLIC","PRIVATE"]
		f := strings.Split(strings.Trim(s.Value, `[] `), ",")
		return c.key(strings.Trim(f[len(f)-1], `" `))
	case s.Key == "http-server-address", s.Key == "protocol-features-dir", c.moved[s.Key] != "": // reported elsewhere
		return nil
	case managedOptions[s.Key] != "":
		c.s.change("%s: %s", s.Key, managedOptions[s.Key])
		return nil
	}
	if prefix, path, list := c.file(s); path != "" {
		_, data := c.node.Dirs()
		hostPath := c.node.OnHost(nodefiles.Under(data, path))
		if hostPath == "" {
			return notOnHost(s.Key, path)
		}
		*list = append(*list, hostPath)
		if hostPath != nodefiles.Under(c.node.DataDir, path) {
			line = s.Key + " = " + prefix + hostPath
			c.s.change("%s: %s, the file's path on this host", s.Key, hostPath)
		}
	}
	if before, comment, found := strings.Cut(line, "#"); found {
		line = before + "#" + nodelog.Mask(comment)
	}
	c.lines = append(c.lines, line)
	return nil
}

// file parses a setting that names a socket or an input file. It returns the text before the path, the path, and the
// list to add it to. Relative paths are resolved against the data directory.
func (c *converter) file(s nodeargs.Setting) (prefix, path string, list *[]string) {
	switch s.Key {
	case "unix-socket-path", "state-history-unix-socket-path":
		return "", s.Value, &c.s.sockets
	case "http-category-address":
		if category, address, _ := strings.Cut(s.Value, ","); running.IsSocket(address) {
			return category + ",", address, &c.s.sockets
		}
	case "trace-rpc-abi":
		account, abi, _ := strings.Cut(s.Value, "=")
		return account + "=", abi, &c.s.reads
	}
	return "", "", nil
}

// convertProvider converts a signature-provider. Its errors never quote the value, because it may be a misplaced key.
func (c *converter) convertProvider(value, line string) error {
	public, spec, _ := strings.Cut(value, "=")
	kind, secret, found := strings.Cut(spec, ":")
	switch {
	case strings.HasPrefix(public, "PUB_BLS_"):
		c.lines = append(c.lines, withoutComment(line))
		return nil
	case found && kind == "KEOSD":
		return c.keosd(public, secret)
	case found && kind == "KEY":
		if c.isPeerKey(public) {
			addPlanLine(&c.s.warnings, "%s is in no schedule, so it counts as the peer key of p2p-bp-gossip-endpoint: "+
				"its private key stays in %s, and signs no block. If it is a spare signing key, "+
				"first move it from config.ini to a --key-file", public, Template)
			c.lines = append(c.lines, withoutComment(line))
			return nil
		}
		return c.key(secret)
	}
	return &Problem{
		"a signature-provider in config.ini has a format that Roundtable does not support",
		"the supported formats are PUBLIC=KEY:PRIVATE and PUBLIC=KEOSD:URL",
	}
}

// keosd records a key held by keosd.
func (c *converter) keosd(public, url string) error {
	url = strings.TrimSuffix(url, "/v1/wallet/sign_digest")
	if socket, isSocket := strings.CutPrefix(url, "unix://"); isSocket {
		hostPath := c.node.OnHost(nodefiles.Under(c.node.Dir, socket))
		if hostPath == "" {
			return notOnHost("keosd's socket", socket)
		}
		url = "unix://" + hostPath
		c.s.reads = append(c.s.reads, hostPath)
	}
	if c.s.Keosd != "" && c.s.Keosd != url {
		return &Problem{"config.ini names more than one keosd", "Roundtable can use only one: import all keys into it"}
	}
	c.s.Keosd, c.s.keosdKeys = url, append(c.s.keosdKeys, canonicalKey(public))
	c.s.change("signature-provider of %s: signer.url in config.toml, the same keosd", public)
	return nil
}

func withoutComment(line string) string {
	line, _, _ = strings.Cut(line, "#")
	return strings.TrimSpace(line)
}

// isPeerKey reports whether a key only identifies the node to other producers' nodes (p2p-bp-gossip-endpoint).
func (c *converter) isPeerKey(public string) bool {
	key, err := k1.ParsePublic(public)
	gossips := len(c.node.All("p2p-bp-gossip-endpoint")) > 0
	return err == nil && gossips && len(c.chainKeys) > 0 && !slices.Contains(c.chainKeys, key.String())
}

// key moves a private key to the key file.
func (c *converter) key(secret string) error {
	key, err := k1.ParsePrivate(secret)
	if err != nil {
		return &Problem{"a private key in config.ini is not a K1 key", "Roundtable signs blocks with K1 keys"}
	}
	c.s.change("private key of %s: moves to the manager's key file", c.s.addKey(key))
	return nil
}

// addKey adds a key to the key file and returns its public key.
func (s *Settings) addKey(key *k1.PrivateKey) string {
	public := key.Public().String()
	if !slices.Contains(s.Public, public) {
		s.Public = append(s.Public, public)
		s.Keys += key.Export() + "\n"
	}
	return public
}

// Problem is an error that explains why a node cannot be attached, with a hint for the operator.
type Problem struct{ Text, Hint string }

// Error returns the problem without the hint.
func (p *Problem) Error() string { return p.Text }
