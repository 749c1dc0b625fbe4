package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/fsutil"
	"roundtable/internal/redact"
	"roundtable/internal/security"
	"roundtable/node/attach"
	"roundtable/node/gate"
)

// Options holds the flags of roundtable init, or their equivalents from attach.
type Options struct {
	Home, Dir   string
	Mounted     string // where each home under Dir is mounted at run time
	ID, Cluster string
	Producers   []string
	NoProducer  bool
	Join        string
	Members     []string // each is ID=HOST
	Witnesses   []string
	Witness     bool
	Readers     []string
	Reader      bool
	Advertise   string
	Hosts       []string
	Nodeos      string
	NodeArgs    []string
	KeyFile     string
	TokenDir    string
	ScraperDir  string
	From        string
	DemoChain   bool
	API, Raft   string
	Gossip      string
	HTTP, P2P   string
	NodeosGiven bool
	Start       StartOptions
	Attached    *attach.Plan // set if the node is already running

	Guided       bool       // set by init --start, which also starts the member
	PublicAPI    string     // listen address; empty disables it
	ReaderListen string     // empty for the default
	Neighbors    []Neighbor // the other instances, whose ports are taken

	// These are left out of the fingerprint while unused, so that it stays the same for an existing home.

	Restore    RestoreOptions `json:",omitzero"`
	FromBackup bool           `json:",omitzero"` // set bootstrap.latest

	lost *lostCluster // the record that Restore names, once it is read
}

// Signs reports whether the described member needs the producer's key.
func (opts Options) Signs() bool { return !opts.Witness && !opts.Reader && !opts.NoProducer }

func (opts Options) foundsNewCluster() bool { return opts.Join == "" && !opts.restores() }

func (opts Options) lacksProducers() bool { return len(opts.Producers) == 0 && !opts.NoProducer }

// Check validates the flags and fills in defaults, before anything is written.
func (opts *Options) Check() error {
	seeHelp := "see: roundtable init --help"
	if err := opts.checkRestore(); err != nil {
		return err
	}
	forms := 0
	for _, given := range []bool{opts.Dir != "" || len(opts.Members) > 0, opts.Join != "", opts.ID != ""} {
		if given {
			forms++
		}
	}
	switch {
	case forms != 1:
		return exit.Usagef("to set up this host, run: roundtable init --start; for the other forms, "+seeHelp,
			"specify --id (the first member), --join (an invited member), or --dir and --members (all at once)")
	case opts.Dir == "" != (len(opts.Members) == 0):
		return exit.Usagef(seeHelp, "--dir and --members must be used together")
	case opts.Dir == "" && opts.Home == "":
		return exit.Usagef("for example: --home /var/lib/roundtable; or use --start",
			"--home is missing: specify the directory to create")
	case opts.Dir != "" && (opts.Home != "" || opts.Advertise != "" || opts.Witness):
		return exit.Usagef("put hosts in --members and witnesses in --witnesses",
			"--home, --advertise and --witness are for one member, not for --dir")
	case opts.Dir != "" && opts.Reader, opts.Dir == "" && len(opts.Readers) > 0:
		return exit.Usagef(seeHelp, "--reader is for one member, and --readers requires --dir")
	case opts.Reader && opts.Witness:
		return exit.Usagef("a reader has a node, a witness has none", "--reader and --witness are mutually exclusive")
	case opts.Reader && opts.KeyFile != "":
		return exit.Usagef("omit --key-file", "a reader never signs, so it must not have the producer's key")
	case opts.NoProducer && (len(opts.Producers) > 0 || opts.KeyFile != "" || opts.DemoChain):
		return exit.Usagef("give the producers a cluster of their own",
			"--no-producer cannot be combined with --producers, --key-file or --demo-chain")
	case opts.foundsNewCluster() && (opts.Cluster == "" || opts.lacksProducers()):
		return exit.Usagef("for relays and API nodes, use --no-producer",
			"--cluster and --producers are missing: specify the cluster's name and the accounts that it signs for")
	case opts.Join != "" && (opts.Cluster != "" || len(opts.Producers) > 0 || opts.TokenDir != ""):
		return exit.Usagef("omit them",
			"--cluster, --producers and --token-dir are for the first member; a joining member gets them from the cluster")
	case opts.DemoChain && (opts.Dir == "" || opts.KeyFile != ""):
		return exit.Usagef("to try things out on this machine, use: roundtable sandbox",
			"--demo-chain requires --dir, and generates its own key")
	case opts.Dir == "" && (opts.Mounted != "" || len(opts.Witnesses) > 0 || opts.ScraperDir != ""):
		return exit.Usagef(seeHelp, "--at, --witnesses and --scraper-dir require --dir")
	}
	for _, h := range opts.Hosts {
		if err := security.CheckHost(h); err != nil {
			return exit.Usagef("use names or addresses, without ports or wildcards", "--host: %v", err)
		}
	}
	if opts.DemoChain && !opts.NodeosGiven {
		opts.Nodeos = "simnodeos"
	}
	if err := opts.ResolveNodeos(); err != nil {
		return err
	}
	if opts.Dir == "" && opts.Advertise == "" {
		name, err := os.Hostname()
		if err != nil || security.CheckHost(name) != nil {
			return exit.Usagef("for example: --advertise bp1.example.org",
				"--advertise is missing: this machine's hostname is not a valid host")
		}
		opts.Advertise = name
	}
	if err := opts.checkHomePath(); err != nil {
		return err
	}
	if err := opts.checkStart(); err != nil {
		return err
	}
	return opts.checkKeyFile()
}

// Validate runs Check, and also rejects values that config.toml would not accept.
func (opts Options) Validate() error {
	if err := opts.Check(); err != nil {
		return err
	}
	m := opts.spec(opts.Home, opts.ID, opts.Advertise)
	if opts.foundsFromRecord() {
		return m.withUnknownCluster().check()
	}
	if opts.Join == "" {
		return m.check()
	}
	join, err := parseJoin(opts.Join)
	if err != nil {
		return err
	}
	return m.withInvitation(join).check()
}

// ResolveNodeos makes the path in --nodeos absolute, since config.toml would take it as relative to the home. It leaves
// a bare name, and the path for homes that will be mounted elsewhere.
func (opts *Options) ResolveNodeos() (err error) {
	isRelative := strings.Contains(opts.Nodeos, "/") && !filepath.IsAbs(opts.Nodeos)
	if isRelative && opts.Mounted == "" {
		opts.Nodeos, err = fsutil.Abs(opts.Nodeos)
	}
	return err
}

// checkKeyFile reads the key file the way a manager will.
func (opts *Options) checkKeyFile() (err error) {
	if opts.KeyFile == "" {
		return nil
	}
	if opts.KeyFile, err = fsutil.Abs(opts.KeyFile); err != nil {
		return err
	}
	if err := redact.CheckPath(opts.KeyFile); err != nil {
		return fmt.Errorf("%w: --key-file: %w", gate.ErrKeyFile, err)
	}
	_, err = gate.NewFileSigner(opts.KeyFile)
	return err
}

// memberList parses --members into (ID, host) pairs.
func (opts Options) memberList() ([][2]string, error) {
	var list [][2]string
	for _, text := range opts.Members {
		id, host, given := strings.Cut(text, "=")
		if !given {
			host = id
		}
		if slices.ContainsFunc(list, func(o [2]string) bool { return o[0] == id }) {
			return nil, exit.Usagef("give each member its own id", "--members: %q is listed twice", id)
		}
		if err := security.CheckHost(host); err != nil {
			return nil, exit.Usagef("example: --members m1=bp1.example.org,m2=bp2.example.org", "--members: %v", err)
		}
		list = append(list, [2]string{id, host})
	}
	for _, w := range opts.Witnesses {
		if !slices.ContainsFunc(list, func(o [2]string) bool { return o[0] == w }) {
			return nil, exit.Usagef("", "--witnesses: %q is not in --members", w)
		}
	}
	for _, r := range opts.Readers {
		switch i := slices.IndexFunc(list, func(o [2]string) bool { return o[0] == r }); {
		case i < 0:
			return nil, exit.Usagef("", "--readers: %q is not in --members", r)
		case slices.Contains(opts.Witnesses, r):
			return nil, exit.Usagef("a reader has a node, a witness has none", "%q is in --readers and in --witnesses", r)
		case i == 0 && opts.DemoChain:
			return nil, exit.Usagef("list another member first", "--readers: the founder %q must hold the demo chain's key", r)
		}
	}
	return list, nil
}

// Ports describes the addresses that the other members must reach.
func (opts Options) Ports() string {
	text := "API " + opts.API + ", raft " + opts.Raft + ", gossip " + opts.Gossip + " (TCP and UDP)"
	if opts.P2P != "" && !opts.Witness {
		text += ", p2p " + opts.P2P
	}
	return text
}
