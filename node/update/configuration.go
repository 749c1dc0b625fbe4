package update

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/finalizer"
)

// configuration is the part of a node's setup that an operator may change and that takes effect when the node starts.
// It excludes the settings of a nodeos version (run.toml). It may contain BLS keys and secret environment variables, so
// it is never shown; its hash does not reveal them.
type configuration struct {
	Path     string            `json:"path,omitempty"`     // node.path, used for versions without their own binary
	Template string            `json:"template,omitempty"` // the template or ConfigMap text, plus finalizer.File
	Overlay  string            `json:"overlay,omitempty"`  // the cluster's overlay, applied over the template
	Logging  string            `json:"logging,omitempty"`  // text of the operator's logging.json
	Args     []string          `json:"args,omitempty"`     // node.args
	Env      map[string]string `json:"env,omitempty"`      // node.env
	Peers    []string          `json:"peers,omitempty"`    // node.peers
	Keys     []string          `json:"keys,omitempty"`     // an external signer's public keys; see Updater.signerKeys

	// Revision is incremented to force a restart for a change outside this struct, such as node.p2p: see Updater.Adopt.
	Revision int `json:"revision,omitempty"`

	from string // names the template's source in messages; "" means node.config_template
}

// hash identifies a configuration by 16 hex digits. Members with the same hash have the same configuration, whatever
// their versions. Comments, white space and the order of different keys do not matter, so changing them does not
// restart any node.
func (c configuration) hash() string {
	c.Template = normalizeINI(c.Template)
	c.Overlay = normalizeINI(c.Overlay)
	c.Logging = compact(c.Logging)
	sum := sha256.Sum256(c.encode())
	return hex.EncodeToString(sum[:8])
}

// normalizeINI sorts config.ini lines by key, keeping the order of each key's values. Invalid input is returned
// unchanged. Stored configurations are found by their hashes, so pasted characters must keep counting.
func normalizeINI(lines string) string {
	text, _ := textfile.Decode([]byte(lines)) // the API stores an overlay as it was sent; a hash needs no valid text
	all, err := nodeargs.ParseINIExactly(string(text))
	if err != nil {
		return lines
	}
	slices.SortStableFunc(all, func(a, b node.Setting) int { return strings.Compare(a.Key, b.Key) })
	list := make([]string, len(all))
	for i, s := range all {
		list[i] = s.Key + " = " + s.Value
	}
	return strings.Join(list, "\n")
}

func compact(text string) string {
	var b bytes.Buffer
	if json.Compact(&b, []byte(text)) != nil {
		return text
	}
	return b.String()
}

func (c configuration) encode() []byte {
	text, _ := textutil.StableJSON(c) // cannot fail for strings and a map
	return text
}

// read loads the configuration from disk, applies an overlay, and builds the files for a version. The caller holds
// u.mu, unless nothing is running yet.
func (u *Updater) read(overlay string, previous configuration, v version) (local configuration, b builtFiles, err error) {
	c := u.Config()
	local = configuration{Path: c.Node.Path, Overlay: overlay, Args: slices.Clone(c.Node.Args),
		Env: maps.Clone(c.Node.Env), Peers: slices.Clone(c.Node.Peers)}
	local.Keys = u.signerKeys(previous)
	local.Revision = previous.Revision
	if u.outdated {
		local.Revision++
	}
	if local.Template, local.from, err = u.ownLines(); err != nil {
		return local, b, err
	}
	if err := u.checkEmptied(previous); err != nil {
		return local, b, err
	}
	u.noteTemplate(local.Template)
	u.written = new(local)
	text, err := textfile.Read(loggingFile(c))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return local, b, fmt.Errorf("logging.json: %w", err)
	}
	local.Logging = string(text)
	if b, err = local.build(u.Settings, v); err != nil {
		return local, b, err
	}
	return local, b, u.checkStateSize(b, previous, v)
}

// ownLines returns all config.ini lines that this host supplies: the template and the finalizer key file. from is the
// template's config.toml key.
func (u *Updater) ownLines() (lines, from string, err error) {
	if lines, from, err = u.template(); err == nil && u.Config().MaySign() {
		lines, err = finalizer.AddTo(lines, u.Config().Manager.Home)
	}
	return lines, from, err
}

// loggingFile returns the path of the optional file with an operator's loggers.
func loggingFile(c *config.Config) string { return filepath.Join(c.Manager.Home, "logging.json") }

// builtFiles holds the files that nodeos reads at startup.
type builtFiles struct {
	node.Built
	logging    []byte
	state      nodeargs.StateSetup
	sizeSource string
}

// build generates the files that nodeos needs to start version v. Later layers take precedence: template, cluster
// overlay, version overlay, roundtable's settings.
func (c configuration) build(settings node.Settings, v version) (builtFiles, error) {
	// A private key in the overlay would appear in the cluster's log and in API responses with the configuration.
	if key := privateKeyOption(c.Overlay); key != "" {
		return builtFiles{}, &node.ConfigError{Key: key, Text: "is in the cluster's overlay, which anyone can read", Hint: "keys belong in each member's own node.config_template; treat this key as compromised"}
	}
	// A version's overlay is the same on all members, and two nodes that share a key cast conflicting votes.
	if key := privateKeyOption(v.Overlay); key != "" {
		return builtFiles{}, &node.ConfigError{Key: key, Text: "is in the config of run.toml, version " + v.Tag + ", which is the same for all members", Hint: "keys belong in each member's own node.config_template; treat this key as compromised"}
	}
	buildLogging := node.BuildLogging
	if settings.Leap5 {
		buildLogging = node.BuildLeapLogging
	}
	if d := settings.DeepMind; d != nil {
		buildLogging = d.Logging
		c.Overlay, v.Overlay = node.WithoutDeepMind(c.Overlay), node.WithoutDeepMind(v.Overlay) // not meant for readers
	}
	text, err := c.lines(v)
	if err != nil {
		return builtFiles{}, err
	}
	settings.Template = text
	settings.Peers = c.Peers
	settings.Args = slices.Concat(c.Args, v.Args)
	if isRelay(settings) {
		settings.Template = withoutClientLimit(text, settings.Args)
		buildLogging = node.BuildRelayLogging
	}
	settings.Keys = c.signingKeys(settings.Keys)
	b, err := node.Build(settings)
	if err != nil {
		return builtFiles{}, err
	}
	logging, err := buildLogging([]byte(c.Logging))
	return builtFiles{b, logging, stateOf(b.Text, settings.Args), c.sizeSource(v)}, err
}

func isRelay(s node.Settings) bool { return s.DeepMind == nil && len(s.Producers) == 0 }

// withoutClientLimit lifts nodeos' default limit of 25 incoming peers, unless the operator has set a limit. After a
// restart, connections are first come, first served, and unknown peers would crowd out the producers behind a relay.
func withoutClientLimit(lines string, args []string) string {
	file, _ := nodeargs.ParseINI(lines) // generated by node.Lay, so always valid
	if _, set := nodeargs.Lookup(nodeargs.Merge(file, nodeargs.Parse(args)), "max-clients"); set {
		return lines
	}
	return lines + noClientLimit
}

const noClientLimit = "max-clients = 0\n"

// privateKeyOption returns the first config.ini option in lines that contains a private key, or "".
func privateKeyOption(lines string) string {
	all, _ := node.ParseINI(lines) // invalid lines are rejected when they are merged over the template
	for _, s := range all {
		if s.Key == "signature-provider" || s.Key == "peer-private-key" {
			return s.Key
		}
	}
	return ""
}

// reason briefly describes why a configuration was rejected, without revealing any key.
func reason(err error) string {
	if c, ok := err.(*node.ConfigError); ok { //nolint:errorlint // a wrapped error must keep its context
		return c.Problem()
	}
	return err.Error()
}

// configs stores a member's configurations in a folder, by hash, and records which one the node runs. It is not safe
// for concurrent use.
type configs struct {
	dir string
	configIndex
}

// configIndex records the role of each stored configuration, in a single file so that updates are atomic.
type configIndex struct {
	Adopted string `json:"adopted,omitempty"` // hash of the configuration for the next start
	Before  string `json:"before,omitempty"`  // hash of the previous one
	Refused string `json:"refused,omitempty"` // hash of one that the cluster records as failed on this member
	Worked  string `json:"worked,omitempty"`  // hash of the last one that the node came up with
	Version string `json:"version,omitempty"` // tag of the previous version
	Started string `json:"started,omitempty"` // tag of the version at the last start
	// Linked is the tag that `current` had when a manager last saw it, unless an operator has since replaced the version
	// that the cluster asks for; "" during a switch.
	Linked string `json:"linked,omitempty"`

	// Folders are the node's folders of data at its last start. Those in the home are relative to it.
	Folders nodefiles.Stores `json:"folders,omitempty"`
	// Filled are the options in Folders whose folders have had data since that start.
	Filled []string `json:"filled,omitempty"`
	// UncheckedPeers are the peers that the node had under a release which knew only those in node.peers.
	UncheckedPeers []string `json:"unchecked_peers,omitempty"`

	// From the last known state of the cluster:

	Overlay            string `json:"overlay,omitempty"`  // the cluster's overlay
	OverlayRevision    uint64 `json:"overlaid,omitempty"` // raft index of the entry that set Overlay
	OverlayUnconfirmed bool   `json:"unproven,omitempty"` // Overlay has not been rolled out to all members yet
	// Others maps the other members' public finalizer keys to their owners. It is replaced as a whole.
	Others map[string]string `json:"others,omitempty"`
}

func (k configIndex) same(o configIndex) bool {
	others := maps.Equal(k.Others, o.Others)
	k.Others, o.Others = nil, nil
	return others && reflect.DeepEqual(k, o)
}

// maxRecentConfigs is how many unused configurations are kept, in case a running operation still refers to one.
const maxRecentConfigs = 6

const configsFolder = "configs"

const keptFile = "kept.json"

// openConfigs reads the folder, which need not exist.
func openConfigs(dir string) (*configs, error) {
	index, _, err := durable.Load[configIndex](filepath.Join(dir, keptFile))
	if errors.Is(err, durable.ErrDamaged) {
		return nil, hint.With(err, "remove it; the node then starts with the configuration on disk")
	}
	if err != nil {
		return nil, fmt.Errorf("configurations: %w", err)
	}
	return &configs{dir: dir, configIndex: index}, nil
}

// update applies a change to c.configIndex, persisting it first.
func (c *configs) update(change func(*configIndex)) error {
	next := c.configIndex
	change(&next)
	if next.same(c.configIndex) {
		return nil
	}
	if err := durable.Save(filepath.Join(c.dir, keptFile), next); err != nil {
		return fmt.Errorf("configurations: %w", err)
	}
	c.configIndex = next
	return nil
}

func (c *configs) path(hash string) string { return filepath.Join(c.dir, hash+".json") }

func (c *configs) put(conf configuration) (string, error) {
	hash := conf.hash()
	if _, err := c.get(hash); err == nil {
		return hash, nil
	}
	if err := durable.Write(c.path(hash), encodeStored(conf)); err != nil {
		return "", fmt.Errorf("configurations: %w", err)
	}
	return hash, nil
}

var errNoConfig = errors.New("this member has no such configuration")

// get reads a stored configuration and checks its hash.
func (c *configs) get(hash string) (conf configuration, err error) {
	text, err := os.ReadFile(c.path(hash))
	switch {
	case errors.Is(err, fs.ErrNotExist), filepath.Base(hash) != hash:
		return conf, fmt.Errorf("configuration %s: %w", hash, errNoConfig)
	case err != nil:
		return conf, fmt.Errorf("configuration %s: %w", hash, err)
	}
	conf, err = decodeStored(text)
	if err != nil || conf.hash() != hash {
		return conf, fmt.Errorf("configuration %s: the file is damaged: %w", hash, errNoConfig)
	}
	return conf, nil
}

// adopt selects a stored configuration for the node's next start.
func (c *configs) adopt(hash string) error {
	return c.update(func(k *configIndex) {
		if k.Adopted != hash {
			k.Adopted, k.Before = hash, k.Adopted
		}
	})
}

// prune removes all configurations except those in use, those listed in needed, and the most recent.
func (c *configs) prune(needed ...string) error {
	names, err := fs.Glob(os.DirFS(c.dir), "*.json")
	if err != nil {
		return err
	}
	type file struct {
		path string
		at   int64
	}
	var old []file
	needed = append(needed, c.Adopted, c.Before, c.Worked)
	for _, name := range names {
		path := filepath.Join(c.dir, name)
		hash := strings.TrimSuffix(name, ".json")
		info, err := os.Stat(path)
		if err != nil || name == keptFile || slices.Contains(needed, hash) {
			continue
		}
		old = append(old, file{path, info.ModTime().UnixNano()})
	}
	slices.SortFunc(old, func(a, b file) int { return int(min(1, max(-1, b.at-a.at))) })
	var failed error
	for _, f := range old[min(maxRecentConfigs, len(old)):] {
		failed = errors.Join(failed, os.Remove(f.path))
	}
	return failed
}
