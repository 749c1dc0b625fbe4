package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/attach"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/term"
	"roundtable/config"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/security"
)

// initOptions holds the flags of roundtable init, and what attach passes in their place.
type initOptions struct {
	home, dir   string
	mounted     string // where each home of dir is mounted when its manager runs
	id, cluster string
	producers   []string
	join        string
	members     []string // ID=HOST each
	witnesses   []string
	witness     bool
	readers     []string
	reader      bool
	advertise   string
	hosts       []string
	nodeos      string
	nodeArgs    []string
	keyFile     string
	tokenDir    string
	scraperDir  string
	from        string
	demoChain   bool
	api, raft   string
	gossip      string
	http, p2p   string
	nodeosGiven bool
	start       startOptions
	attached    *attach.Plan // set if the node is already running
}

func initCommand() *cobra.Command {
	var l initOptions
	c := &cobra.Command{
		Use:   "init",
		Short: "Create a home (configuration, certificates, keys) for the first member, a joining member, or all members",
		Long: `Creates a manager's home directory. It never overwrites files, and is safe to rerun if interrupted.

Create the first member. This generates the cluster's CA and prints the tokens once:
  roundtable init --home DIR --id m1 --cluster NAME --producers ACCOUNT [--advertise HOST]

Create a member that was invited with "roundtable members add":
  roundtable init --home DIR --join - [--advertise HOST]

Create all members at once, for containers. A rerun adds what is missing:
  roundtable init --dir DIR --members m1=host1,m2=host2,m3=host3 --cluster NAME --producers ACCOUNT

Copy one of those homes into place, for example from a Kubernetes Secret:
  roundtable init --home DIR --from DIR`,
		Example: "roundtable init --home /var/lib/roundtable --id m1 --cluster prod --producers mybp " +
			"--advertise bp1.example.org --nodeos /usr/bin/nodeos\n" +
			"roundtable init --home /var/lib/roundtable --join - --advertise bp2.example.org\n" +
			"roundtable init --dir /homes --members m1,m2,m3 --cluster demo --producers bp --demo-chain",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			host := machineOf(cmd)
			l.nodeosGiven = cmd.Flags().Changed("nodeos")
			if l.from != "" {
				return copyHome(host, l)
			}
			if err := l.check(); err != nil {
				return err
			}
			if err := checkNodeos(cmd.Context(), host, l); err != nil {
				return err
			}
			switch {
			case l.dir != "":
				return initAll(host, l)
			case l.join != "":
				return joinCluster(cmd.Context(), host, l)
			}
			return initFounder(host, l)
		},
	}
	f := c.Flags()
	f.StringVar(&l.home, "home", "", "home `DIR` to create for one manager")
	f.StringVar(&l.id, "id", "", "`ID` of the first member, which cannot be changed later")
	f.StringVar(&l.cluster, "cluster", "", "cluster `NAME`")
	f.StringSliceVar(&l.producers, "producers", nil, "producer `ACCOUNT`s")
	f.StringVar(&l.join, "join", "",
		"join a cluster with the `STRING` from roundtable members add, which is secret until used; - reads it "+
			"from stdin")
	f.StringVar(&l.advertise, "advertise", "", "`HOST` at which the other members reach this one (default: the hostname)")
	f.StringSliceVar(&l.hosts, "host", nil, "extra `HOST`s for the certificate, such as the name of a load balancer")
	f.BoolVar(&l.witness, "witness", false, "create a witness, which votes but has no node")
	f.BoolVar(&l.reader, "reader", false,
		"create a reader, which never signs and turns its node's blocks into Firehose files and streams")
	f.StringVar(&l.dir, "dir", "", "create the homes of all members in `DIR`")
	f.StringSliceVar(&l.members, "members", nil, "`ID=HOST` of each member, founder first; HOST defaults to ID")
	f.StringSliceVar(&l.witnesses, "witnesses", nil, "`ID`s of the --members that are witnesses")
	f.StringSliceVar(&l.readers, "readers", nil, "`ID`s of the --members that are readers")
	f.StringVar(&l.mounted, "at", "",
		"with --dir: the `DIR` that each home will be deployed to (default: where it is created)")
	f.StringVar(&l.nodeos, "nodeos", "nodeos", "`PATH` of nodeos")
	f.StringArrayVar(&l.nodeArgs, "node-arg", nil, "`ARGUMENT` for nodeos, repeatable")
	f.StringVar(&l.keyFile, "key-file", "",
		"`FILE` with the producer's private key, mode 0600; --home uses it in place, --dir copies it to each home")
	f.StringVar(&l.tokenDir, "token-dir", "",
		"write tokens to `DIR`/admin.token, operate.token and read.token instead of printing them")
	f.StringVar(&l.from, "from", "",
		"with --home only: copy the home in `DIR`, which --dir created, once; existing files are kept")
	f.StringVar(&l.scraperDir, "scraper-dir", "", "with --dir: write ca.pem and a read token to `DIR` for deploy/prometheus")
	f.BoolVar(&l.demoChain, "demo-chain", false, "with --dir: generate a producer key and a new simnodeos chain")
	d := config.Default()
	f.StringVar(&l.api, "api", allInterfaces(d.Manager.API), "`HOST:PORT` that the API listens on")
	f.StringVar(&l.raft, "raft", allInterfaces(d.Manager.Raft), "`HOST:PORT` that raft listens on")
	f.StringVar(&l.gossip, "gossip", allInterfaces(d.Manager.Gossip), "`HOST:PORT` that gossip listens on, TCP and UDP")
	f.StringVar(&l.http, "http", d.Node.HTTP, "`HOST:PORT` of nodeos' API, loopback only")
	f.StringVar(&l.p2p, "p2p", allInterfaces(d.Node.P2P), "`HOST:PORT` that nodeos listens on for p2p")
	l.start.addFlags(c)
	return c
}

// allInterfaces turns a default loopback address into one that listens on all interfaces.
func allInterfaces(addr string) string { return strings.Replace(addr, "127.0.0.1", "0.0.0.0", 1) }

// check validates the flags and fills in defaults, before anything is written.
func (l *initOptions) check() error {
	seeHelp := "see: roundtable init --help"
	forms := 0
	for _, given := range []bool{l.dir != "" || len(l.members) > 0, l.join != "", l.id != ""} {
		if given {
			forms++
		}
	}
	switch {
	case forms != 1:
		return exit.Usagef(seeHelp,
			"name either --id (the first member), or --join (an invited one), or --dir and --members (all at once)")
	case l.dir == "" != (len(l.members) == 0):
		return exit.Usagef(seeHelp, "--dir and --members go together")
	case l.dir == "" && l.home == "":
		return exit.Usagef("such as --home /var/lib/roundtable", "--home is missing: the directory to create")
	case l.dir != "" && (l.home != "" || l.advertise != "" || l.witness):
		return exit.Usagef("put hosts in --members and witnesses in --witnesses",
			"--home, --advertise and --witness are for one member, not for --dir")
	case l.dir != "" && l.reader, l.dir == "" && len(l.readers) > 0:
		return exit.Usagef(seeHelp, "--reader is for one member, and --readers goes with --dir")
	case l.reader && l.witness:
		return exit.Usagef("a reader has a node, a witness has none", "--reader and --witness exclude each other")
	case l.reader && l.keyFile != "":
		return exit.Usagef("leave --key-file out", "a reader never signs, so it must not have the producer's key")
	case l.join == "" && (l.cluster == "" || len(l.producers) == 0):
		return exit.Usagef(seeHelp, "--cluster and --producers are missing: the cluster's name, and the accounts that it signs for")
	case l.join != "" && (l.cluster != "" || len(l.producers) > 0 || l.tokenDir != ""):
		return exit.Usagef("leave them out",
			"--cluster, --producers and --token-dir are for the first member; a joining member gets them from the cluster")
	case l.demoChain && (l.dir == "" || l.keyFile != ""):
		return exit.Usagef("to try things out on this machine, use: roundtable sandbox",
			"--demo-chain goes with --dir, and generates its own key")
	case l.dir == "" && (l.mounted != "" || len(l.witnesses) > 0 || l.scraperDir != ""):
		return exit.Usagef(seeHelp, "--at, --witnesses and --scraper-dir go with --dir")
	}
	for _, h := range l.hosts {
		if err := security.CheckHost(h); err != nil {
			return exit.Usagef("names and addresses, without ports and wildcards", "--host: %v", err)
		}
	}
	if l.demoChain && !l.nodeosGiven {
		l.nodeos = "simnodeos"
	}
	if l.dir == "" && l.advertise == "" {
		name, err := os.Hostname()
		if err != nil || security.CheckHost(name) != nil {
			return exit.Usagef("such as --advertise bp1.example.org",
				"--advertise is missing: this machine's hostname is not a valid host")
		}
		l.advertise = name
	}
	if err := l.checkStart(); err != nil {
		return err
	}
	return l.checkKeyFile()
}

// checkKeyFile reads the key file the way a manager will.
func (l *initOptions) checkKeyFile() (err error) {
	if l.keyFile == "" {
		return nil
	}
	if l.keyFile, err = filepath.Abs(l.keyFile); err != nil {
		return err
	}
	_, err = gate.NewFileSigner(l.keyFile)
	return err
}

// checkUnused fails if home is already in use.
func checkUnused(home string) error {
	switch _, err := os.Stat(filepath.Join(home, "config.toml")); {
	case err == nil:
		return exit.New(exit.Failed, home+" is a manager's home already: nothing was changed",
			"start it with: roundtable run --home "+home+"; or choose another folder")
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("check %s: %w", home, err)
	}
	if _, err := os.Stat(filepath.Join(home, "raft")); err == nil {
		return exit.New(exit.Failed, home+" holds the raft log of a member, and no config.toml: nothing was changed",
			"put its config.toml back; for a new member choose an empty folder")
	}
	return nil
}

// initFounder creates the first member's home.
func initFounder(host machine, l initOptions) error {
	home, err := filepath.Abs(l.home)
	if err != nil {
		return err
	}
	if err := checkUnused(home); err != nil {
		return err
	}
	m := l.spec(home, l.id, l.advertise)
	if err := m.check(); err != nil {
		return err
	}
	files := security.InHome(home)
	ca, gossipKey, err := security.Found(files, l.cluster, host.now())
	if err != nil {
		return err
	}
	if err := ca.Admit(files, m.id, m.sans(), gossipKey, host.now()); err != nil {
		return err
	}
	tokens, err := firstTokens(host, home, l.tokenDir)
	if err != nil {
		return err
	}
	if err := manager.PermitFounding(home); err != nil {
		return err
	}
	if err := m.complete(); err != nil {
		return err
	}
	host.printf("%s is the home of %s, the first member of cluster %s. Others reach it at %s.", home, m.id, m.cluster, m.advertise)
	host.printf("The cluster's CA is %s: anyone who has it can add members. Keep a copy of it offline.", files.CAKey)
	tokens()
	if m.attached != nil {
		return nil
	}
	printNextSteps(host, m)
	add := "roundtable members add ID"
	if home != filepath.Dir(host.socket) {
		add += " --home " + home
	}
	host.printf("  For each further member: %s", add)
	return nil
}

// firstTokens creates one token per role. Their hashes stay in the founder's home until it has stored them in the
// cluster's state. printTokens prints the tokens, or where they are.
func firstTokens(host machine, home, dir string, more ...fsm.Token) (printTokens func(), err error) {
	kept := slices.Clone(more)
	var texts [][2]string
	for _, role := range []string{fsm.RoleAdmin, fsm.RoleOperate, fsm.RoleRead} {
		text, id, hash := security.NewToken()
		kept = append(kept, fsm.Token{ID: id, Name: role, Role: role, Hash: hash})
		texts = append(texts, [2]string{role, text})
	}
	if dir != "" {
		for _, t := range texts {
			if err := durable.Create(filepath.Join(dir, t[0]+".token"), []byte(t[1]+"\n")); err != nil {
				return nil, err
			}
		}
	}
	if err := manager.KeepTokens(home, kept); err != nil {
		return nil, err
	}
	return func() {
		if dir != "" {
			host.printf("The tokens are in %s, one file for each role.", dir)
			return
		}
		host.printf("")
		host.printf("Tokens for the API, shown only once (the cluster keeps only their hashes; for more: roundtable token create):")
		for _, t := range texts {
			host.printf("  %-8s %s", t[0], t[1])
		}
		host.printf("")
	}, nil
}

// printNextSteps prints what is left to do before a manager can run.
func printNextSteps(host machine, m homeSpec) {
	host.printf("Next:")
	keys := filepath.Join(m.home, "keys")
	_, err := os.Stat(keys)
	keyMissing := m.signs() && m.keyFile == "" && err != nil
	if keyMissing {
		host.printf("  Put the producer's private key into %s, mode 0600 (or set signer.kind = \"keosd\").", keys)
	} else if m.keyFile != "" {
		host.printf("  The producer's key stays in %s; config.toml names it.", m.keyFile)
	}
	if !m.witness && m.start.snapshot == "" {
		host.printf("  Give the node its chain: name a chain snapshot or the genesis in [bootstrap] of %s,",
			filepath.Join(m.home, "config.toml"))
		host.printf("    or copy blocks and state into %s. It waits for that.", filepath.Join(m.home, "node", "data"))
	}
	if !m.witness && len(m.peers) == 0 {
		host.printf("  Name the p2p addresses of other nodes in %s: node.peers", filepath.Join(m.home, "config.toml"))
	}
	if _, err := config.Load(filepath.Join(m.home, "config.toml"), os.Environ(), nil); err != nil {
		for _, p := range config.Problems(err) {
			if p.Key != "signer.key_file" || !keyMissing {
				host.printf("  %s: %s (%s)", p.Key, p.Message, p.Hint)
			}
		}
	}
	if _, err := os.Stat("/run/systemd/system"); err == nil && m.home == filepath.Dir(host.socket) {
		host.printf("  Start it: systemctl enable --now roundtable")
		return
	}
	host.printf("  Start it: roundtable run --home %s", m.home)
}

// readJoinString returns the join string, read from stdin if given is "-". That keeps it off the command line, which
// other users can see.
func readJoinString(host machine, given string) (string, error) {
	if given != "-" {
		return given, nil
	}
	if term.Columns(host.stdin) > 0 {
		fmt.Fprint(host.stderr, "Paste the join string: ")
	}
	line, err := bufio.NewReader(host.stdin).ReadString('\n')
	if err != nil && line == "" {
		return "", exit.Usagef("such as: roundtable init --home DIR --join - < FILE", "no join string on stdin: %v", err)
	}
	return line, nil
}

// memberList parses --members into pairs of id and host.
func (l initOptions) memberList() ([][2]string, error) {
	var list [][2]string
	for _, text := range l.members {
		id, host, given := strings.Cut(text, "=")
		if !given {
			host = id
		}
		if slices.ContainsFunc(list, func(o [2]string) bool { return o[0] == id }) {
			return nil, exit.Usagef("give each member its own id", "--members: %q is listed twice", id)
		}
		if err := security.CheckHost(host); err != nil {
			return nil, exit.Usagef("such as --members m1=bp1.example.org,m2=bp2.example.org", "--members: %v", err)
		}
		list = append(list, [2]string{id, host})
	}
	for _, w := range l.witnesses {
		if !slices.ContainsFunc(list, func(o [2]string) bool { return o[0] == w }) {
			return nil, exit.Usagef("", "--witnesses: %q is not in --members", w)
		}
	}
	for _, r := range l.readers {
		switch i := slices.IndexFunc(list, func(o [2]string) bool { return o[0] == r }); {
		case i < 0:
			return nil, exit.Usagef("", "--readers: %q is not in --members", r)
		case slices.Contains(l.witnesses, r):
			return nil, exit.Usagef("a reader has a node, a witness has none", "%q is in --readers and in --witnesses", r)
		case i == 0 && l.demoChain:
			return nil, exit.Usagef("list another member first", "--readers: the founder %q keeps the demo chain's key", r)
		}
	}
	return list, nil
}

// checkNodeos rejects a nodeos whose blocks the gate could not sign. One that is not installed yet, or whose trial run
// is inconclusive, passes with a note; if the gate cannot follow it, its member is unfit later.
func checkNodeos(ctx context.Context, host machine, l initOptions) error {
	if l.witness || l.reader || l.dir != "" && len(l.witnesses)+len(l.readers) >= len(l.members) {
		return nil
	}
	path, err := exec.LookPath(l.nodeos)
	if err != nil {
		host.printf("Not checked: whether %s works with the signing gate. It is not installed here.", l.nodeos)
		return nil //nolint:nilerr // homes are often created before nodeos is installed, or on another machine
	}
	switch err := node.CheckGate(ctx, path); {
	case errors.Is(err, node.ErrGateUnsupported):
		return exit.New(exit.Failed, err.Error(), "nothing was changed; name another program with --nodeos")
	case err != nil && ctx.Err() == nil:
		host.printf("Not checked: %v", err)
	}
	return ctx.Err()
}
