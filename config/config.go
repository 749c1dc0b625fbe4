package config

import (
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"time"

	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
	"roundtable/internal/redact"
)

// Config is one manager's configuration. The toml tags are the keys of config.toml, and the change tags are their
// classes (class.go). After Load or Finish, all defaults are filled in and every path is absolute, except that
// node.path may be a bare name, or one that Warnings reports.
type Config struct {
	// run as a test cluster: loopback only, no TLS, and every client is an admin
	Sandbox bool `toml:"sandbox" change:"manager"`
	// the chain was made for this cluster, so its first lease needs no `roundtable takeover`; never set it on a real chain
	DemoChain bool      `toml:"demo_chain" change:"manager"`
	Manager   Manager   `toml:"manager"`
	Cluster   Cluster   `toml:"cluster"`
	Node      Node      `toml:"node"`
	Signer    Signer    `toml:"signer"`
	Finalizer Finalizer `toml:"finalizer"`
	Lease     Lease     `toml:"lease"`
	Raft      Raft      `toml:"raft"`
	Upgrade   Upgrade   `toml:"upgrade"`
	Backup    Backup    `toml:"backup"`
	Bootstrap Bootstrap `toml:"bootstrap"`
	TLS       TLS       `toml:"tls"`
	Notify    Notify    `toml:"notify"`
	Page      Page      `toml:"page"`
	PublicAPI PublicAPI `toml:"public_api"`
	Jobs      Jobs      `toml:"jobs"`
	Reader    Reader    `toml:"reader"`

	LastResort LastResort `toml:"last_resort"`

	file    string          // path of config.toml, for messages
	set     map[string]bool // keys that were set explicitly, not defaulted
	origin  map[string]string
	environ []string // overrides, kept so that Again can reapply them
	flags   map[string]string
	strays  []strayPath
}

// Manager is this manager's identity and addresses.
type Manager struct {
	ID        string `toml:"id" change:"manager"`        // permanent member name
	Home      string `toml:"home" change:"manager"`      // directory for this manager's files, relative to config.toml's directory, which is the default
	API       string `toml:"api" change:"manager"`       // HTTP API listen host:port
	Raft      string `toml:"raft" change:"manager"`      // raft listen host:port (TCP)
	Gossip    string `toml:"gossip" change:"manager"`    // gossip listen host:port (TCP and UDP)
	Advertise string `toml:"advertise" change:"manager"` // host advertised to other members; default: the listen host
	// other members' gossip host:port; if empty, this manager creates the cluster, if its home permits that
	Join []string `toml:"join" change:"manager"`
	// the fit member with the highest priority is preferred as holder
	Priority int `toml:"priority" change:"live"`
	// never make this member the holder automatically; a handoff can still target it
	NoFailover bool `toml:"nofailover" change:"live"`
	// make this member a witness, which votes but has no node; omit [node] and [signer]
	Witness bool `toml:"witness" change:"manager"`
	// make this member a reader, which never signs and turns its node's blocks into Firehose files and streams; omit
	// [signer] and [finalizer]
	Reader bool `toml:"reader" change:"manager"`
	// how long a stopping manager reports "not ready" before it stops its node, so that load balancers can drain the
	// node; skipped while the node produces; default in a cluster without a producer: 5s
	StopDelay Duration `toml:"stop_delay" change:"live"`
	LogLevel  string   `toml:"log_level" change:"live"`     // debug, info, warn, error
	LogFormat string   `toml:"log_format" change:"manager"` // text, json
	// host:port on which to answer HAProxy's agent-check with "up" or "down", in plain text and without a token; empty:
	// off
	AgentCheck string `toml:"agent_check" change:"manager"`
	// the health check that agent_check reports: holder, standby, ready, synced, leader, live or public; default in a
	// cluster without a producer: ready
	AgentCheckRole string `toml:"agent_check_role" change:"manager"`
	// groups of [shared settings](#shared-settings) in which this member differs on purpose; they raise no warning, and
	// `roundtable home import` skips them
	OwnSettings []string `toml:"own_settings" change:"live"`
}

// Cluster is what the founder writes into the cluster's state when it creates the cluster. Later, `name` and
// `no_producer` cannot be changed, and `producers` needs `roundtable config set` too.
type Cluster struct {
	Name      string   `toml:"name" change:"manager"`      // the cluster's name, the same on all members
	Producers []string `toml:"producers" change:"manager"` // producer accounts; default: node.producers
	// URLs of chain APIs outside the cluster, to confirm our blocks; informational only; default: last_resort.apis, if
	// the last resort is on
	OutsideAPIs []string `toml:"outside_apis" change:"manager" secret:"all"`
	// a cluster of relays and API nodes, without keys and without a lease; the same on all members; omit producers,
	// [signer], [finalizer] and [last_resort]
	NoProducer bool `toml:"no_producer" change:"manager"`
	// the new cluster waits for `roundtable takeover` even if it begins the chain; on an existing chain it always does
	AwaitTakeover bool `toml:"await_takeover" change:"manager"`
}

// CPUs is a CPU number or list, as for taskset -c; "" if unset.
type CPUs string

// Node is the local nodeos.
type Node struct {
	Path string   `toml:"path" change:"node"`              // nodeos binary; a bare name is looked up in PATH
	Args []string `toml:"args" change:"node" secret:"all"` // extra nodeos arguments
	// file with your own config.ini lines, for the options that Roundtable does not manage
	ConfigTemplate string `toml:"config_template" change:"node"`
	DataDir        string `toml:"data_dir" change:"manager"`   // nodeos data directory; default: node/data in the home
	ConfigDir      string `toml:"config_dir" change:"manager"` // directory for the generated config.ini and logging.json; default: node/config in the home
	// former folders whose data the node is to do without after a change of data_dir, blocks-dir or the like; nothing in
	// them is deleted; remove the entry once the node has started
	GiveUpDirs []string `toml:"give_up_dirs" change:"manager"`
	// host:port of nodeos' API; it has no authentication, so only loopback is allowed
	HTTP string `toml:"http" change:"manager"`
	// host:port that nodeos listens on for p2p, optionally with nodeos' suffixes `:blk` and `:RATE`
	P2P string `toml:"p2p" change:"manager"`
	// p2p host:port of each peer, optionally with `:trx` or `:blk`
	Peers     []string `toml:"peers" change:"node"`
	Producers []string `toml:"producers" change:"manager"` // producer accounts; default: cluster.producers
	// what keeps the node from signing without the lease; the only supported value is `gate`
	Fence        string   `toml:"fence" change:"manager"`
	StartTimeout Duration `toml:"start_timeout" change:"live"` // stop a starting nodeos after this long without CPU, I/O or log activity
	// stop a starting nodeos that has logged nothing for this long, even if it is using CPU or I/O
	StartLimit  Duration `toml:"start_limit" change:"live"`
	StopTimeout Duration `toml:"stop_timeout" change:"live"` // kill a stopping nodeos after this long without I/O or log activity, leaving its database dirty
	StopLimit   Duration `toml:"stop_limit" change:"live"`   // kill a stopping nodeos after this long, even if it is still writing state
	// interval between the local chain snapshots used for recovery after a power loss; members take turns, and the
	// holder hands off if necessary; if not set, 2h for each second that a snapshot takes, up to 24h; 0s: never; on a
	// relay, setting it implies snapshot_accept_downtime
	SnapshotEvery Duration `toml:"snapshot_every" change:"live"`
	// take local chain snapshots even if this is the cluster's only node, or a relay that no other can replace; a
	// producer then misses slots and votes during each snapshot
	SnapshotAcceptDowntime bool `toml:"snapshot_accept_downtime" change:"live"`
	// number of local chain snapshots to keep
	SnapshotKeep int `toml:"snapshot_keep" change:"live"`
	// intervene when the node receives no blocks, or when its disk or state database is nearly full; false: only raise
	// an alert
	Watchdog    bool `toml:"watchdog" change:"live"`
	CrashBudget int  `toml:"crash_budget" change:"live"` // after this many crashes within crash_window, the node counts as failed; retry every 30 s
	// period in which crashes count toward crash_budget
	CrashWindow Duration          `toml:"crash_window" change:"live"`
	Env         map[string]string `toml:"env" change:"node" secret:"all"` // extra nodeos environment variables
	// pin nodeos' main thread, and no other, to this CPU once the node is up; a list such as "2-3" works too
	CPU CPUs `toml:"cpu" change:"live"`
	// replaces config_template in a pod: a ConfigMap (NAME or NAMESPACE/NAME), watched through the Kubernetes API
	ConfigMap string `toml:"config_map" change:"node"`
	// the key in that ConfigMap that holds the config.ini lines
	ConfigMapKey string `toml:"config_map_key" change:"node"`
}

// Signer is the store of the block signing keys: a file, or a server such as keosd. nodeos never gets the keys. The
// manager writes the signature-provider lines of config.ini itself.
type Signer struct {
	// `file`, or `keosd` for any server that implements keosd's get_public_keys and sign_digest
	Kind string `toml:"kind" change:"manager"`
	// for kind = "file": file with the private keys, one per line, mode 0600; default: `keys` in the home
	KeyFile string   `toml:"key_file" change:"manager" secret:"file"`
	URL     string   `toml:"url" change:"manager" secret:"url"` // for kind = "keosd": unix:///path/keosd.sock; or https://host:port or http://127.0.0.1:port, which jobs can reach too
	Timeout Duration `toml:"timeout" change:"manager"`          // time limit per signature; a slower remote signer counts as down, and the holder gives up the lease
}

// Finalizer lets the cluster activate another member's finalizer key (actfinkey) when the node with the active key stops or is down.
type Finalizer struct {
	// account that owns the finalizer keys; default: the sole account in cluster.producers
	Account string `toml:"account" change:"manager" shared:"finalizer"`
	// a permission of that account that is linked only to eosio::actfinkey
	Permission string `toml:"permission" change:"manager" shared:"finalizer,loose"`
	// file with that permission's private key, mode 0600; empty: never switch the active key
	KeyFile string `toml:"key_file" change:"manager" secret:"file" shared:"finalizer,loose"`
}

// Lease is how far ahead the holder may sign. This section is used only when the cluster is created. A
// later edit is refused, unless it matches the cluster's value, or longer raft timeouts need more slots.
type Lease struct {
	// maximum reserve, or length of a fixed lease, in slots of 500 ms; each slot above 4 also adds one slot to the
	// usual reserve; to change it in a running cluster, use `roundtable config set slots=N`
	Slots int `toml:"slots" change:"manager"`
	// always extend the lease `slots` ahead: a failover then costs that many slots, and hosts that stall miss more; to
	// change it in a running cluster, use `roundtable config set fixed_lease=true`
	Fixed bool `toml:"fixed" change:"manager"`
}

// Raft is the raft group's timing.
type Raft struct {
	Heartbeat Duration `toml:"heartbeat" change:"manager"` // how long a follower waits for the leader before calling an election
	Election  Duration `toml:"election" change:"manager"`  // time limit per election attempt
	// number of log entries between raft snapshots
	SnapshotThreshold int `toml:"snapshot_threshold" change:"manager"`
	// number of log entries to keep after a raft snapshot
	TrailingLogs int `toml:"trailing_logs" change:"manager"`
}

// Upgrade controls nodeos downloads and upgrades. Command flags and API requests can override some keys.
type Upgrade struct {
	AutoInstall bool `toml:"auto_install" change:"live"` // download missing versions; false: put them in versions/ on each member yourself
	// where to download nodeos from: `file:///DIR/nodeos-{version}.tar.gz`, `https://HOST/{tag}/nodeos-{arch}.deb` or
	// `github.com/OWNER/REPO`; {tag}, {version} (the tag without its v), {os} and {arch} are filled in
	Source string `toml:"source" change:"live" secret:"url"`
	// name or pattern of the file to download from a release, such as `antelope-spring_{version}_{arch}.deb`; default:
	// the only candidate
	Asset string `toml:"asset" change:"live"`
	// file with SHA-256 checksums: a URL, or the name of a file next to the asset; {asset} stands for the asset's name;
	// default: the release's checksum, or a file with a common name
	Checksums string `toml:"checksums" change:"live" secret:"url"`
	Binary    string `toml:"binary" change:"live"` // path of nodeos in the asset, or a name to search for
	// file with a bearer token for the source, mode 0600
	TokenFile string `toml:"token_file" change:"live" secret:"file"`
	// how many times a download reconnects without making progress before it fails
	ConnectionRetries int `toml:"connection_retries" change:"live"`
	// the directory of each version, by tag, to use instead of versions/TAG
	Folders map[string]string `toml:"folders" change:"live"`
	// number of versions to keep besides the current and the previous one; upgrades remove older ones
	Keep int `toml:"keep" change:"live"`
	// executable run on each member before an upgrade stops its node; if it fails, nothing is stopped
	Hook string `toml:"hook" change:"live" secret:"program"`
	// kill the hook after this long, which counts as a failure
	HookTimeout Duration `toml:"hook_timeout" change:"live"`
	// how long a node's stop and start may make no progress in a restart, upgrade or rollout; at most 1h; default: 10m,
	// or node.stop_timeout plus 5m if longer
	StepTimeout Duration `toml:"step_timeout" change:"live"`
	// how long a node must run a new version, configuration or program without crashing before the last unchanged node
	// gets the change; at most 30m; if not set, 5m, or 20s for a chain whose state is below 50 MiB; 0s: no wait, not
	// even for a changed node to sign a window
	MinReady Duration `toml:"min_ready" change:"live"`
	// how changes to the template, and to `node` keys in this file, reach the node: `auto`, or `manual` (run
	// `roundtable rollout`)
	Rollout string `toml:"rollout" change:"live"`
}

// Values of upgrade.rollout.
const (
	RolloutAuto   = "auto"
	RolloutManual = "manual"
)

// TLS secures raft, gossip and the API.
type TLS struct {
	Off bool `toml:"off" change:"manager"` // disable TLS; allowed only on loopback
	// the cluster's CA certificate, or the old and the new one during a rotation; default: tls/ca.pem in the home
	CA string `toml:"ca" change:"manager"`
	// the CA's private key, mode 0600; a member without it gets its certificates from a member that has it; default:
	// tls/ca.key in the home, if present
	CAKey string `toml:"ca_key" change:"manager" secret:"file"`
	Cert  string `toml:"cert" change:"manager"` // this member's certificate; default: tls/cert.pem in the home
	// the certificate's private key, mode 0600; default: tls/key.pem in the home
	Key string `toml:"key" change:"manager" secret:"file"`
	// gossip encryption key file (32 bytes, base64), mode 0600; default: tls/gossip.key in the home
	GossipKey string `toml:"gossip_key" change:"manager" secret:"file"`
	// renew the certificate when a third of its lifetime is left; false: replace the files yourself
	Renew bool     `toml:"renew" change:"manager"`
	Hosts []string `toml:"hosts" change:"live"` // extra names and addresses for this member's API, such as a load balancer's
}

// Duration is a time.Duration written in Go's syntax: "300ms", "1m30s".
type Duration time.Duration

// D returns d as a time.Duration.
func (d Duration) D() time.Duration { return time.Duration(d) }

// String formats d in Go's syntax. Members and exports compare this text, so it must never change.
func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// Default returns the default configuration.
func Default() *Config {
	return &Config{
		Manager: Manager{API: "127.0.0.1:9080", Raft: "127.0.0.1:9070", Gossip: "127.0.0.1:9060", LogLevel: "info", LogFormat: "text", AgentCheckRole: "holder"},
		Node: Node{
			Path: "nodeos", ConfigMapKey: "config.ini", HTTP: "127.0.0.1:8888", P2P: "127.0.0.1:9876", Fence: "gate",
			StartTimeout: Duration(time.Minute), StartLimit: Duration(6 * time.Hour), StopTimeout: Duration(2 * time.Minute), StopLimit: Duration(time.Hour),
			SnapshotEvery: Duration(minSnapshotInterval), SnapshotKeep: 3,
			Watchdog: true, CrashBudget: 5, CrashWindow: Duration(10 * time.Minute),
		},
		Signer:    Signer{Kind: "file", Timeout: Duration(300 * time.Millisecond)},
		Finalizer: Finalizer{Permission: "actfinkey"},
		Lease:     Lease{Slots: 4},
		Raft: Raft{
			Heartbeat: Duration(300 * time.Millisecond), Election: Duration(300 * time.Millisecond),
			SnapshotThreshold: 8192, TrailingLogs: 1024,
		},
		Upgrade: Upgrade{
			Binary: "nodeos", ConnectionRetries: 5, Keep: 3,
			HookTimeout: Duration(5 * time.Minute), StepTimeout: Duration(10 * time.Minute), Rollout: RolloutAuto,
			MinReady: Duration(minReadyLarge),
		},
		Backup: Backup{
			StepLimit: Duration(6 * time.Hour), KeepOld: Duration(24 * time.Hour), HookTimeout: Duration(5 * time.Minute), AutoRestore: RestoreLast,
			TrialLimit: Duration(30 * time.Minute), SnapshotTimeout: Duration(15 * time.Minute),
		},
		TLS: TLS{Renew: true},
		Notify: Notify{
			HookTimeout: Duration(30 * time.Second), Format: FormatJSON, Severity: "warning",
			Repeat: Duration(4 * time.Hour), HeartbeatInterval: Duration(time.Minute),
		},
		PublicAPI: defaultPublicAPI,
		Reader:    defaultReader,
		set:       map[string]bool{}, origin: map[string]string{},
	}
}

func (c *Config) fill() {
	c.fillHome()
	if len(c.Cluster.Producers) == 0 {
		c.Cluster.Producers = slices.Clone(c.Node.Producers)
	}
	if len(c.Node.Producers) == 0 {
		c.Node.Producers = slices.Clone(c.Cluster.Producers)
	}
	c.setPath(&c.Node.Path, fsutil.ProgramPath(c.Manager.Home, c.Node.Path))
	resolve := c.resolve
	resolve(&c.Node.DataDir, "node", "data")
	resolve(&c.Node.ConfigDir, "node", "config")
	resolve(&c.Node.ConfigTemplate)
	if c.Signer.Kind == "file" {
		resolve(&c.Signer.KeyFile, "keys")
	}
	resolve(&c.Finalizer.KeyFile)
	if c.Finalizer.Account == "" && len(c.Cluster.Producers) == 1 {
		c.Finalizer.Account = c.Cluster.Producers[0]
	}
	resolve(&c.Upgrade.TokenFile)
	resolve(&c.Upgrade.Hook)
	c.Upgrade.Folders = maps.Clone(c.Upgrade.Folders)
	for tag, folder := range c.Upgrade.Folders {
		resolve(&folder)
		c.Upgrade.Folders[tag] = folder
	}
	c.fillBackup(resolve)
	c.fillReader(resolve)
	resolve(&c.Page.Cert)
	resolve(&c.Page.Key)
	resolve(&c.Jobs.Dir, "jobs.d")
	resolve(&c.LastResort.KeyFile)
	resolve(&c.Notify.OnEvent)
	resolve(&c.Notify.WebhookFile)
	resolve(&c.Notify.HeartbeatFile)
	if c.Cluster.NoProducer {
		c.fillRelay()
	}
	if !c.set["node.stop_limit"] {
		c.Node.StopLimit = max(c.Node.StopLimit, c.Node.StopTimeout)
	}
	if !c.set["node.start_limit"] {
		c.Node.StartLimit = max(c.Node.StartLimit, c.Node.StartTimeout)
	}
	if !c.set["upgrade.step_timeout"] {
		c.Upgrade.StepTimeout = min(max(c.Upgrade.StepTimeout, c.Node.StopTimeout+Duration(restartAllowance)),
			Duration(maxStepTimeout))
	}
	if !c.Plain() {
		resolve(&c.TLS.CA, "tls", "ca.pem")
		resolve(&c.TLS.CAKey, "tls", "ca.key")
		resolve(&c.TLS.Cert, "tls", "cert.pem")
		resolve(&c.TLS.Key, "tls", "key.pem")
		resolve(&c.TLS.GossipKey, "tls", "gossip.key")
	}
}

// File returns the path of config.toml, or "" for a configuration built in code.
func (c *Config) File() string { return c.file }

// HasNode reports whether this member runs a node.
func (c *Config) HasNode() bool { return !c.Manager.Witness }

// MaySign reports whether this member's role allows it to sign blocks, so that it needs the producer's key.
func (c *Config) MaySign() bool {
	return !c.Manager.Witness && !c.Manager.Reader && !c.Cluster.NoProducer
}

// Plain reports whether raft, gossip and the API run without TLS, which is allowed only on loopback.
func (c *Config) Plain() bool { return c.Sandbox || c.TLS.Off }

// Level returns manager.log_level.
func (c *Config) Level() slog.Level {
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.Manager.LogLevel)); err != nil {
		return slog.LevelInfo
	}
	return level
}

// Socket returns the path of the gate's unix socket.
func (c *Config) Socket() string { return filepath.Join(c.Manager.Home, "gate.sock") }

// APISocket returns the path of the manager's API socket, which needs no token.
func (c *Config) APISocket() string { return filepath.Join(c.Manager.Home, "api.sock") }

// RaftDir returns the folder of raft's log and snapshots.
func (c *Config) RaftDir() string { return filepath.Join(c.Manager.Home, "raft") }

func (c *Config) advertisedAddr(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return listen
	}
	if c.Manager.Advertise != "" {
		host = c.Manager.Advertise
	}
	return net.JoinHostPort(host, port)
}

// RaftAddr returns the advertised host:port for raft.
func (c *Config) RaftAddr() string { return c.advertisedAddr(c.Manager.Raft) }

// GossipAddr returns the advertised host:port for gossip.
func (c *Config) GossipAddr() string { return c.advertisedAddr(c.Manager.Gossip) }

// P2PAddr returns the node's advertised p2p host:port.
func (c *Config) P2PAddr() string { return c.advertisedAddr(netutil.HostPort(c.Node.P2P)) }

// APIURL returns the advertised URL of this member's API.
func (c *Config) APIURL() string {
	if c.Plain() {
		return "http://" + c.advertisedAddr(c.Manager.API)
	}
	return "https://" + c.advertisedAddr(c.Manager.API)
}

// Hosts returns the non-loopback names and addresses that this member's certificate must cover.
func (c *Config) Hosts() []string {
	var list []string
	for _, addr := range []string{c.advertisedAddr(c.Manager.API), c.advertisedAddr(c.Manager.Raft)} {
		list = append(list, hostOf(addr))
	}
	if c.Manager.Reader {
		list = append(list, hostOf(c.ReaderAddr()))
	}
	list = append(list, c.TLS.Hosts...)
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(h string) bool {
		return netutil.IsLoopback(h) || isUnspecified(h)
	})
}

func hostOf(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	return host
}

// LogValue summarizes the configuration for the log. It omits the node's arguments and environment and the signer URL's
// password, since these may be secret.
func (c *Config) LogValue() slog.Value {
	signer := c.Signer.URL
	if signer != "" {
		signer = redact.URL(signer)
	}
	return slog.GroupValue(
		slog.String("id", c.Manager.ID), slog.String("home", c.Manager.Home), slog.String("api", c.Manager.API),
		slog.String("raft", c.Manager.Raft), slog.String("gossip", c.Manager.Gossip), slog.Any("join", c.Manager.Join),
		slog.String("cluster", c.Cluster.Name), slog.Any("producers", c.Cluster.Producers), slog.String("node", c.Node.Path),
		slog.String("fence", c.Node.Fence), slog.String("signer", c.Signer.Kind), slog.String("signer_url", signer),
		slog.Int("slots", c.Lease.Slots), slog.Bool("witness", c.Manager.Witness), slog.Bool("plain", c.Plain()),
		slog.Bool("reader", c.Manager.Reader),
	)
}
