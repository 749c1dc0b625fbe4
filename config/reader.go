package config

import (
	"math"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"unicode"

	"roundtable/backup/store"
	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
)

// Reader configures a member with `manager.reader = true`. The section is optional.
type Reader struct {
	// where block files go: a URL like that of a backup repository; default: reader/store in the home
	Store string `toml:"store" change:"manager" secret:"url"`
	// file with the store's [credentials](#backup-credentials) as NAME=value lines in shell syntax, mode 0600
	EnvFile string `toml:"env_file" change:"live" secret:"file"`
	// gRPC listen host:port; default: manager.api's host, port 10015
	Listen string `toml:"listen" change:"manager"`
	// serve gRPC with TLS; off in a cluster without TLS, unless cert is set
	TLS bool `toml:"tls" change:"manager"`
	// certificate for gRPC clients, such as one from a public CA; default: this member's
	Cert string `toml:"cert" change:"manager"`
	Key  string `toml:"key" change:"manager" secret:"file"` // the certificate's private key, mode 0600
	// require a cluster token of any role, or a member's certificate; false: anybody may read
	Auth bool `toml:"auth" change:"live"`
	// the chain's name in EndpointInfo, such as `eos`; default: cluster.name
	ChainName string `toml:"chain_name" change:"live"`
	// first block to keep; 0: the first block that the node applies
	StartBlock int `toml:"start_block" change:"manager"`
	// last block to keep; once it is final and uploaded, the node is stopped; 0: never stop
	StopBlock int `toml:"stop_block" change:"live"`
	// include contracts' console output in the blocks; any account can then stop the node
	Console bool `toml:"console" change:"manager"`
	// also upload each block as a one-block file, for Firehose's relayer or merger
	OneBlocks bool `toml:"one_blocks" change:"live"`
	// delete this reader's one-block files 1,000 blocks after they are bundled; do not use with an external merger
	PruneOneBlocks bool `toml:"prune_one_blocks" change:"live"`
	// keep the node stopped while its unread deep-mind output, or the files waiting for upload, exceed this size
	MaxBacklog Size `toml:"max_backlog" change:"live"`
	MaxStreams int  `toml:"max_streams" change:"live"` // maximum concurrent gRPC streams
	// maximum number of blocks to replay for a gap that nothing else has filled; no new blocks are served during a
	// replay; 0: never replay
	MaxReplay int `toml:"max_replay" change:"live"`
}

var defaultReader = Reader{
	TLS: true, Auth: true, MaxBacklog: 8 << 30, MaxStreams: 100, MaxReplay: 1_000_000,
}

const (
	readerPort = "10015" // Firehose's usual port
	minBacklog = 1 << 20
)

// ReaderDir returns the folder of the reader's own files. It is not part of a node's backup.
func (c *Config) ReaderDir() string { return filepath.Join(c.Manager.Home, "reader") }

// ReaderTLS reports whether the reader serves gRPC with TLS.
func (c *Config) ReaderTLS() bool { return c.Reader.TLS && (!c.Plain() || c.Reader.Cert != "") }

// ReaderAddr returns the advertised host:port for gRPC.
func (c *Config) ReaderAddr() string { return c.advertisedAddr(c.Reader.Listen) }

func (c *Config) fillReader(resolve func(p *string, defaultPath ...string)) {
	if !c.Manager.Reader {
		return
	}
	r := &c.Reader
	if r.Store == "" {
		local := url.URL{Scheme: "file", Path: filepath.Join(c.ReaderDir(), "store"), RawQuery: "create_dir=true"}
		r.Store = local.String()
	}
	if r.Listen == "" {
		r.Listen = net.JoinHostPort(hostOf(c.Manager.API), readerPort)
	}
	if r.ChainName == "" {
		r.ChainName = c.Cluster.Name
	}
	resolve(&r.EnvFile)
	resolve(&r.Cert)
	resolve(&r.Key)
}

func (c *Config) checkReader(found *problems) {
	switch {
	case !c.Manager.Reader:
		if c.set["reader"] {
			found.add(c, "reader", "set manager.reader = true, or remove the [reader] section",
				"this member is not a reader")
		}
		return
	case c.Manager.Witness:
		found.add(c, "manager.reader", "set only one of manager.reader and manager.witness", "a witness has no node to read")
		return
	}
	c.checkReaderRole(found)
	c.checkReaderFolder(found, fsutil.InsideByName)
	c.checkReaderAccess(found)
	r := c.Reader
	c.checkStoreURL(found, "reader.store", r.Store)
	if before := len(*found); r.EnvFile != "" {
		c.checkReadable(found, "reader.env_file", r.EnvFile, true)
		if _, err := store.ReadEnv(r.EnvFile); err != nil && len(*found) == before {
			found.add(c, "reader.env_file", store.Hint(err), "%v", err)
		}
	}
	if len(r.ChainName) > 100 || strings.ContainsFunc(r.ChainName, unicode.IsControl) {
		found.add(c, "reader.chain_name", "for example: eos or wax", "must be up to 100 printable characters")
	}
	for key, n := range map[string]int{"reader.start_block": r.StartBlock, "reader.stop_block": r.StopBlock} {
		if n < 0 || int64(n) > math.MaxUint32 {
			found.add(c, key, "leave it out for no limit", "is not a valid block number")
		}
	}
	if r.StopBlock > 0 && r.StopBlock < max(r.StartBlock, 2) {
		found.add(c, "reader.stop_block", "leave it out for no limit", "is before the first block, %d", max(r.StartBlock, 2))
	}
	if r.MaxBacklog < minBacklog {
		found.add(c, "reader.max_backlog", "the default is 8GiB", "must be %s or more", Size(minBacklog))
	}
	c.checkRange(found, "reader.max_replay", r.MaxReplay, 0, math.MaxInt32,
		"1000000 blocks cover almost six days")
	c.checkRange(found, "reader.max_streams", r.MaxStreams, 1, 10_000, "the default is 100")
}

// checkReaderRole rejects settings that do not apply to a reader.
func (c *Config) checkReaderRole(found *problems) {
	for _, section := range []string{"signer", "finalizer"} {
		if c.set[section] {
			found.add(c, section, "remove the ["+section+"] section, or set manager.reader = false",
				"a reader never signs")
		}
	}
	if c.PublicAPI.Listen != "" {
		found.add(c, "public_api.listen", "serve the public API on the other members",
			"a reader's node does not accept transactions")
	}
	if c.Backup.AutoRestore == RestoreFirst {
		found.add(c, "backup.auto_restore", "omit it: a reader tries a replay first", "a restore may skip blocks")
	}
	for _, arg := range c.Node.Args {
		if strings.Contains(arg, "signature-provider") || strings.Contains(arg, "=KEY:") {
			found.add(c, "node.args", "remove the key, or set manager.reader = false",
				"contains a key, but a reader never signs")
			return
		}
	}
}

// checkReaderFolder keeps the reader's folder out of the node's data, which backups copy and restores replace.
func (c *Config) checkReaderFolder(found *problems, inside func(dir, path string) bool) {
	dirs := map[string]string{"node.data_dir": c.ReaderDir()}
	if u, err := url.Parse(c.Reader.Store); err == nil && u.Scheme == "file" && c.set["reader.store"] {
		dirs["reader.store"] = u.Path
	}
	for key, dir := range dirs {
		if inside(c.Node.DataDir, dir) {
			found.add(c, key, "give the node's data a folder of its own",
				"%s is inside the node's data directory, which a restore replaces", dir)
		}
	}
}

func (c *Config) checkReaderAccess(found *problems) {
	r := c.Reader
	switch {
	case (r.Cert == "") != (r.Key == ""):
		found.add(c, "reader.cert", "set both, or neither to use this member's certificate",
			"must be set together with reader.key")
	case r.Cert != "" && !r.TLS:
		found.add(c, "reader.cert", "remove it, or set reader.tls = true", "has no effect without TLS")
	case r.Cert != "":
		c.checkReadable(found, "reader.cert", r.Cert, false)
		c.checkReadable(found, "reader.key", r.Key, true)
	}
	if host := hostOf(r.Listen); !r.TLS && r.Auth && !netutil.IsLoopback(host) {
		found.add(c, "reader.tls", "listen on 127.0.0.1, or set reader.auth = false",
			"tokens would cross the network unencrypted")
	}
}
