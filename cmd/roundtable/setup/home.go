package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/node/attach"
	"roundtable/node/local"
	"roundtable/node/update"
)

// homeSpec describes one home to create. Its own fields override the options of the same name.
type homeSpec struct {
	Options
	home      string
	id        string
	advertise string
	witness   bool
	reader    bool
	joins     []string // gossip addresses
	peers     []string // p2p addresses
	nodeArgs  []string
	keyFile   string // if empty, the home's "keys" file

	dataBackup string // with FromBackup: the ID of the backup to start from; "" for the newest snapshot
}

func (opts Options) spec(home, id, advertise string) homeSpec {
	m := homeSpec{Options: opts, home: home, id: id, advertise: advertise,
		witness: opts.Witness || slices.Contains(opts.Witnesses, id), nodeArgs: opts.NodeArgs, keyFile: opts.KeyFile,
		peers: opts.Start.Peers}
	m.reader = opts.Reader || slices.Contains(opts.Readers, id)
	if m.reader || m.witness {
		m.keyFile = ""
	}
	return m
}

// signs reports whether the member needs the producer's key.
func (m homeSpec) signs() bool { return !m.witness && !m.reader && !m.NoProducer }

// sans returns the hosts that the certificate must be valid for.
func (m homeSpec) sans() []string { return append([]string{m.advertise}, m.Hosts...) }

// keysCreatedLater lists the config keys for files that init or the operator creates after the home is checked.
var keysCreatedLater = []string{
	"tls.ca", "tls.ca_key", "tls.cert", "tls.key", "tls.gossip_key", "signer.key_file", "node.path",
}

// check rejects what `roundtable run` would reject, except for files that do not exist yet.
func (m homeSpec) check() error {
	c, err := config.Parse(filepath.Join(m.home, "config.toml"), m.render(), nil, nil)
	if err == nil {
		err = c.Finish()
	}
	var bad []error
	for _, p := range config.Problems(err) {
		if !slices.Contains(keysCreatedLater, p.Key) {
			p.File = "init"
			bad = append(bad, p)
		}
	}
	if len(bad) == 0 {
		for _, n := range m.Neighbors {
			bad = append(bad, n.Conflicts(c)...)
		}
	}
	return errors.Join(bad...)
}

// finishHome creates the rest of the home. config.toml is written last, to mark completion.
func (m homeSpec) finishHome(host Host) (err error) {
	if !m.witness {
		if err := update.LayOut(m.home); err != nil {
			return err
		}
	}
	text := m.render()
	if m.lost != nil {
		if text, err = m.restoreSettings(host); err != nil {
			return err
		}
	}
	return durable.Create(filepath.Join(m.home, "config.toml"), text)
}

// advertisedAddr returns the address at which others reach one of this member's ports.
func (m homeSpec) advertisedAddr(listen string) string {
	_, port, _ := net.SplitHostPort(listen) // validated by check
	return net.JoinHostPort(m.advertise, port)
}

// render returns the home's config.toml, with comments.
func (m homeSpec) render() []byte {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	p("# One manager of the cluster %q, created by roundtable init. All keys: docs/reference/config.md.", m.Cluster)
	p("# ROUNDTABLE_SECTION_KEY variables override this file. Edits are picked up; see that page for when they apply.")
	p("")
	if m.DemoChain {
		p("# init made this chain, so the cluster starts to produce by itself. Remove this line for any other chain.")
		p("demo_chain = true")
		p("")
	}
	p("[manager]")
	p("# This member's permanent id, used in its certificate, its vote and the history.")
	p("id = %q", m.id)
	p("# Listen addresses. The API and raft use TLS with tokens or certificates; gossip (TCP and UDP) is encrypted.")
	p("api = %q", m.API)
	p("raft = %q", m.Raft)
	p("gossip = %q", m.Gossip)
	p("# The host at which other members reach these ports. If it changes, edit it here, and run roundtable reload.")
	p("advertise = %q", m.advertise)
	if len(m.joins) == 0 {
		p("# This member founds the cluster. Later it finds the others through its raft folder. If that is lost,")
		p("# it needs their addresses to rejoin, so add them once you have them:")
		p("# join = [\"bp2.example.org:9060\"]")
	} else {
		p("# Gossip addresses of other members. One that answers is enough; the rest are discovered.")
		p("join = %s", tomlList(m.joins))
	}
	if m.witness {
		p("# A witness votes but has no node. Two nodes and a witness survive the loss of any one host.")
		p("witness = true")
	}
	if m.reader {
		p("# Its node never signs. Its blocks become Firehose files and a gRPC stream: docs/reader.md.")
		p("reader = true")
	} else if !m.NoProducer && !m.witness {
		p("# priority = 10        # a higher priority is preferred when production has to move")
		p("%snofailover = true    # production moves here only by a handoff", commentUnless(m.Start.NoFailover))
	}
	m.renderCluster(p)
	if !m.witness {
		m.renderNode(p)
	}
	p("")
	p("# [tls]: ca.pem, cert.pem, key.pem and gossip.key are in the tls folder. The member that has tls/ca.key")
	p("# renews the certificate automatically when a third of its lifetime is left.")
	if len(m.Hosts) > 0 {
		p("[tls]")
		p("# Additional names under which clients reach the API.")
		p("hosts = %s", tomlList(m.Hosts))
	}
	return []byte(b.String())
}

func (m homeSpec) renderCluster(p func(format string, args ...any)) {
	p("")
	p("[cluster]")
	p("name = %q", m.Cluster)
	if m.NoProducer {
		p("# Its nodes are relays and API nodes, without keys: docs/relays.md.")
		p("no_producer = true")
		return
	}
	p("# The accounts to sign for. The founder stores them in the cluster's state at its first start.")
	p("# To change them later: roundtable config set")
	p("producers = %s", tomlList(m.Producers))
	if m.Guided && len(m.joins) == 0 {
		p("# The new cluster signs nothing until: roundtable takeover. After that, this line has no effect.")
		p("await_takeover = true")
	}
}

func (m homeSpec) renderNode(p func(format string, args ...any)) {
	p("")
	p("[node]")
	p("path = %q", m.Nodeos)
	if !m.signs() {
		p("# Your own lines for nodeos' config.ini, such as chain-state-db-size-mb. The manager adds addresses and plugins.")
	} else {
		p("# Your own lines for nodeos' config.ini, such as chain-state-db-size-mb. The manager adds")
		p("# the addresses, the producer, the signer and their plugins.")
	}
	if m.Attached == nil {
		p("%sconfig_template = %q", commentUnless(m.Start.Template != ""), cmp.Or(m.Start.Template, "nodeos.ini"))
	} else {
		p("config_template = %q", attach.Template)
		p("# The data stays where nodeos had it, so that roundtable detach can restore the old setup.")
		p("data_dir = %q", m.Attached.Node.DataDir)
	}
	if len(m.nodeArgs) > 0 {
		p("args = %s", tomlList(m.nodeArgs))
	}
	p("# This API can pause production and has no authentication: keep it on loopback.")
	p("http = %q", m.HTTP)
	p("p2p = %q", m.P2P)
	p("# Nodes to connect to: your relays, or other nodes on the network. Members find each other automatically.")
	p("peers = %s", tomlList(m.peers))
	if m.Attached != nil {
		for _, name := range slices.Sorted(maps.Keys(m.Attached.Env)) {
			p("env.%q = %q", name, m.Attached.Env[name])
		}
		if m.Attached.CPU != "" {
			p("# nodeos' main thread runs on these CPUs, as it did before roundtable attach.")
			p("cpu = %q", m.Attached.CPU)
		}
	}
	p("")
	if m.reader {
		m.renderReader(p)
	} else if m.signs() {
		m.renderSigner(p)
	}
	p("")
	if m.Attached != nil && m.Attached.Public != "" {
		p("# The public chain API, at its former address. nodeos itself listens on loopback only.")
		p("[public_api]")
		p("listen = %q", m.Attached.Public)
		renderPublic(p, m.Attached.PublicSettings)
		p("")
	}
	if m.PublicAPI != "" {
		p("[public_api]\nlisten = %q\n", m.PublicAPI)
	}
	m.renderBootstrap(p)
	p("")
	p("# Where roundtable upgrade TAG downloads nodeos. Without this, put versions/TAG, with its run.toml and")
	p("# binaries, on each member yourself.")
	p("# [upgrade]")
	p("# auto_install = true")
	p("# source = \"github.com/AntelopeIO/spring\"      # or file:///..., https://...; " +
		"{tag}, {version}, {os}, {arch} are filled in")
	p("# asset = \"antelope-spring_{version}_{arch}.deb\"")
	p("# hook = \"before-upgrade\"     # runs before this node stops for an upgrade; if it fails, nothing is stopped")
	p("# rollout = \"manual\"         # a changed config_template waits for: roundtable rollout; " +
		"\"auto\" does it automatically")
}

func (m homeSpec) renderBootstrap(p func(format string, args ...any)) {
	p("# The chain snapshot that the node first starts from. You can leave this set: newer snapshots supersede it.")
	comment := commentUnless(m.Start.Snapshot != "" || m.FromBackup)
	p("%s[bootstrap]", comment)
	switch {
	case m.dataBackup != "":
		p("backup = %q", m.dataBackup)
	case m.FromBackup:
		p("latest = true")
	default:
		p("%ssnapshot = %q", comment, cmp.Or(m.Start.Snapshot, instance.Of(m.home).Home()+"/snapshot.bin"))
	}
}

func (m homeSpec) renderSigner(p func(format string, args ...any)) {
	p("[signer]")
	p("# The producer's private key goes only here, never in nodeos' configuration. One key per line, mode 0600.")
	if m.Attached != nil && m.Attached.Settings.Keosd != "" {
		p("kind = \"keosd\"")
		p("url = %q", m.Attached.Settings.Keosd)
		return
	}
	p("kind = \"file\"")
	if m.keyFile == "" {
		p("key_file = \"keys\"")
	} else {
		p("key_file = %q", m.keyFile)
	}
}

func (m homeSpec) renderReader(p func(format string, args ...any)) {
	p("# By default the files go to reader/store, and gRPC listens on port 10015 with TLS and tokens.")
	p("[reader]")
	if m.ReaderListen != "" {
		p("listen = %q", m.ReaderListen)
	}
	p("console = false              # if true, any account can stop the node through contract output")
	p("# store = \"s3://bucket/prefix?region=eu-central-1\"")
	p("# env_file = \"store.env\"     # the store's credentials, mode 0600")
	p("# chain_name = \"eos\"")
}

// renderPublic writes the settings of an attached node's original public API port.
func renderPublic(p func(format string, args ...any), s attach.PublicSettings) {
	p("allow_origin = %q", s.AllowOrigin)
	p("allow_headers = %q", s.AllowHeaders)
	p("allow_credentials = %t", s.AllowCredentials)
	p("max_age = %q", s.MaxAge)
	if s.MaxBody > 0 {
		p(`max_body = "%d"`, s.MaxBody)
	}
	if len(s.Paths) > 0 {
		p("paths = %s", tomlList(s.Paths))
	}
}

// commentUnless returns the prefix that comments out a setting, or "" if it is set.
func commentUnless(set bool) string {
	if set {
		return ""
	}
	return "# "
}

func tomlList(list []string) string {
	quoted := make([]string, len(list))
	for i, s := range list {
		quoted[i] = strconv.Quote(s)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// CheckUnused fails if home is already in use.
func CheckUnused(home string) error {
	switch _, err := os.Stat(filepath.Join(home, "config.toml")); {
	case err == nil:
		return exit.New(exit.Failed, home+" is a manager's home already: nothing was changed",
			"start it with: roundtable run --home "+hint.Quote(home)+"; or choose another folder, or another --instance")
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("check %s: %w", home, err)
	}
	if !fsutil.IsMissing(filepath.Join(home, "raft")) && !local.IsFirstStart(home) {
		return exit.New(exit.Failed, home+" contains a member's raft log but no config.toml: nothing was changed",
			"restore its config.toml; for a new member, choose an empty folder")
	}
	return nil
}

// IsComplete reports whether a home is finished. Its config.toml is written last. On error it returns false: the home
// is then inaccessible, and the command's writes fail too.
func IsComplete(home string) bool {
	_, err := os.Stat(filepath.Join(home, "config.toml"))
	return err == nil
}
