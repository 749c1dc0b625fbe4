package main

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/attach"
	"roundtable/config"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/node/gate"
	"roundtable/security"
)

// layout is what `roundtable init` was asked for.
type layout struct {
	home, dir      string
	mounted        string // where the manager of a home in dir finds it
	id, cluster    string
	producers      []string
	join           string
	members        []string // ID=HOST each
	witnesses      []string
	witness        bool
	advertise      string
	hosts          []string
	nodeos         string
	nodeArgs       []string
	keyFile        string
	tokenDir       string
	scraperDir     string
	from           string
	demoChain      bool
	api, raft      string
	gossip         string
	http, p2p      string
	nodeosWasGiven bool
	attached       *attach.Plan // the node that the home is for runs already; nil: a new one
}

// initCommand is `roundtable init`.
func (a *app) initCommand() *cobra.Command {
	var l layout
	c := &cobra.Command{
		Use:   "init",
		Short: "Create a home (configuration, certificates, keys) for the first member, a joining member, or all members",
		Long: `Creates a manager's home directory. Never overwrites files; safe to rerun if interrupted.

  The first member (creates the cluster's CA in its home and prints the tokens once):
      roundtable init --home DIR --id m1 --cluster NAME --producers ACCOUNT [--advertise HOST]
  A member that was invited with "roundtable member add":
      roundtable init --home DIR --join - [--advertise HOST]
  All members at once, for containers (a rerun adds what is missing):
      roundtable init --dir DIR --members m1=host1,m2=host2,m3=host3 --cluster NAME --producers ACCOUNT
  Copy one of those homes into place, for example from a Kubernetes Secret:
      roundtable init --home DIR --from DIR`,
		Example: "roundtable init --home /var/lib/roundtable --id m1 --cluster prod --producers mybp --advertise bp1.example.org --nodeos /usr/bin/nodeos\n" +
			"roundtable init --home /var/lib/roundtable --join - --advertise bp2.example.org\n" +
			"roundtable init --dir /homes --members m1,m2,m3 --cluster demo --producers bp --demo-chain",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l.nodeosWasGiven = cmd.Flags().Changed("nodeos")
			if l.from != "" {
				return a.moveIn(l)
			}
			if err := l.check(); err != nil {
				return err
			}
			if err := a.checkNodeos(cmd.Context(), l); err != nil {
				return err
			}
			switch {
			case l.dir != "":
				return a.layOutAll(l)
			case l.join != "":
				return a.joinCluster(cmd.Context(), l)
			}
			return a.found(l)
		},
	}
	f := c.Flags()
	f.StringVar(&l.home, "home", "", "home `DIR` to create for one manager")
	f.StringVar(&l.id, "id", "", "first member's permanent `ID`")
	f.StringVar(&l.cluster, "cluster", "", "cluster `NAME`")
	f.StringSliceVar(&l.producers, "producers", nil, "producer `ACCOUNT`s")
	f.StringVar(&l.join, "join", "", "join `STRING` from roundtable members add, - for stdin; secret until used")
	f.StringVar(&l.advertise, "advertise", "", "`HOST` advertised to other members (default: the hostname)")
	f.StringSliceVar(&l.hosts, "host", nil, "extra certificate `HOST`s, such as a load balancer")
	f.BoolVar(&l.witness, "witness", false, "vote only, without a node")
	f.StringVar(&l.dir, "dir", "", "`DIR` for all members' homes")
	f.StringSliceVar(&l.members, "members", nil, "`ID=HOST` of each member, founder first; HOST defaults to ID")
	f.StringSliceVar(&l.witnesses, "witnesses", nil, "witness `ID`s among --members")
	f.StringVar(&l.mounted, "at", "", "with --dir: each manager's home `DIR` once deployed (default: where created)")
	f.StringVar(&l.nodeos, "nodeos", "nodeos", "`PATH` of nodeos")
	f.StringArrayVar(&l.nodeArgs, "node-arg", nil, "`ARGUMENT` for nodeos, repeatable")
	f.StringVar(&l.keyFile, "key-file", "", "producer's private key `FILE`, mode 0600; --home uses it in place, --dir copies it to each home")
	f.StringVar(&l.tokenDir, "token-dir", "", "write tokens to `DIR`/admin.token, operate.token and read.token instead of printing them")
	f.StringVar(&l.from, "from", "", "with --home alone: copy a home created by --dir from `DIR`, once; keeps existing files")
	f.StringVar(&l.scraperDir, "scraper-dir", "", "with --dir: write ca.pem and a read token to `DIR` for deploy/prometheus")
	f.BoolVar(&l.demoChain, "demo-chain", false, "with --dir: generate a producer key and a new simnodeos chain")
	d := config.Default()
	f.StringVar(&l.api, "api", everywhere(d.Manager.API), "API listen `HOST:PORT`")
	f.StringVar(&l.raft, "raft", everywhere(d.Manager.Raft), "raft listen `HOST:PORT`")
	f.StringVar(&l.gossip, "gossip", everywhere(d.Manager.Gossip), "gossip listen `HOST:PORT`, TCP and UDP")
	f.StringVar(&l.http, "http", d.Node.HTTP, "`HOST:PORT` of nodeos' API, loopback only")
	f.StringVar(&l.p2p, "p2p", everywhere(d.Node.P2P), "nodeos p2p listen `HOST:PORT`")
	return c
}

// everywhere is a default address with all of the machine's addresses instead of loopback.
func everywhere(addr string) string { return strings.Replace(addr, "127.0.0.1", "0.0.0.0", 1) }

// check refuses what makes no sense together, before anything is done.
func (l *layout) check() error {
	three := "see: roundtable init --help"
	forms := 0
	for _, given := range []bool{l.dir != "" || len(l.members) > 0, l.join != "", l.id != ""} {
		if given {
			forms++
		}
	}
	switch {
	case forms != 1:
		return usagef(three, "name either --id (the first member), or --join (one that was invited), or --dir and --members (all at once)")
	case l.dir == "" != (len(l.members) == 0):
		return usagef(three, "--dir and --members go together")
	case l.dir == "" && l.home == "":
		return usagef("such as --home /var/lib/roundtable", "--home is missing: the folder to make")
	case l.dir != "" && (l.home != "" || l.advertise != "" || l.witness):
		return usagef("hosts stand in --members, witnesses in --witnesses", "--home, --advertise and --witness are for one member, not for --dir")
	case l.join == "" && (l.cluster == "" || len(l.producers) == 0):
		return usagef(three, "--cluster and --producers are missing: the cluster's name, and the accounts that it signs for")
	case l.join != "" && (l.cluster != "" || len(l.producers) > 0 || l.tokenDir != ""):
		return usagef("leave them out", "--cluster, --producers and --token-dir are the founder's: a member that joins gets them from the cluster")
	case l.demoChain && (l.dir == "" || l.keyFile != ""):
		return usagef("for trying things out on this machine there is: roundtable sandbox", "--demo-chain goes with --dir, and draws its own key")
	case l.dir == "" && (l.mounted != "" || len(l.witnesses) > 0 || l.scraperDir != ""):
		return usagef(three, "--at, --witnesses and --scraper-dir go with --dir")
	}
	for _, h := range l.hosts {
		if err := security.CheckHost(h); err != nil {
			return usagef("names and addresses, without ports and wildcards", "--host: %v", err)
		}
	}
	if l.demoChain && !l.nodeosWasGiven {
		l.nodeos = "simnodeos"
	}
	if l.dir == "" && l.advertise == "" {
		name, err := os.Hostname()
		if err != nil || security.CheckHost(name) != nil {
			return usagef("such as --advertise bp1.example.org", "--advertise is missing: this machine's name is no host")
		}
		l.advertise = name
	}
	return l.checkKeyFile()
}

// checkKeyFile reads the key file as a manager will.
func (l *layout) checkKeyFile() (err error) {
	if l.keyFile == "" {
		return nil
	}
	if l.keyFile, err = filepath.Abs(l.keyFile); err != nil {
		return err
	}
	_, err = gate.NewFileSigner(l.keyFile)
	return err
}

// untouched refuses a home that is in use.
func untouched(home string) error {
	switch _, err := os.Stat(filepath.Join(home, "config.toml")); {
	case err == nil:
		return &failure{exitFailed, home + " is a manager's home already: nothing was changed", "start it with: roundtable run --home " + home + "; or choose another folder"}
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("look into %s: %w", home, err)
	}
	if _, err := os.Stat(filepath.Join(home, "raft")); err == nil {
		return &failure{exitFailed, home + " holds the raft log of a member, and no config.toml: nothing was changed", "put its config.toml back; for a new member choose an empty folder"}
	}
	return nil
}

// found makes the first member's home.
func (a *app) found(l layout) error {
	home, err := filepath.Abs(l.home)
	if err != nil {
		return err
	}
	if err := untouched(home); err != nil {
		return err
	}
	m := l.member(home, l.id, l.advertise)
	if err := m.check(); err != nil {
		return err
	}
	files := security.InHome(home)
	ca, gossipKey, err := security.Found(files, l.cluster, a.now())
	if err != nil {
		return err
	}
	if err := ca.Admit(files, m.id, m.sans(), gossipKey, a.now()); err != nil {
		return err
	}
	tokens, err := a.firstTokens(home, l.tokenDir)
	if err != nil {
		return err
	}
	if err := manager.PermitFounding(home); err != nil {
		return err
	}
	if err := m.complete(); err != nil {
		return err
	}
	a.printf("%s is the home of %s, the first member of cluster %s. Others reach it at %s.", home, m.id, m.cluster, m.advertise)
	a.printf("The cluster's CA is %s: anyone who has it can add members. Keep a copy of it offline.", files.CAKey)
	tokens()
	if m.attached != nil {
		return nil
	}
	a.nextSteps(m)
	add := "roundtable member add ID"
	if home != filepath.Dir(a.socket) {
		add += " --home " + home
	}
	a.printf("  For each further member: %s", add)
	return nil
}

// firstTokens draws a token of each role. Their hashes stay in the founder's home, until it has put them into the cluster's
// state; shown prints the texts.
func (a *app) firstTokens(home, dir string, more ...fsm.Token) (shown func(), err error) {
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
			a.printf("The tokens are in %s, one file for each role.", dir)
			return
		}
		a.printf("")
		a.printf("Tokens for the API, shown this once (the cluster keeps only their hashes; roundtable token create makes more):")
		for _, t := range texts {
			a.printf("  %-8s %s", t[0], t[1])
		}
		a.printf("")
	}, nil
}

// printf prints a line for people.
func (a *app) printf(format string, args ...any) { fmt.Fprintf(a.stdout, format+"\n", args...) }

// nextSteps prints what is left to do before a manager can run.
func (a *app) nextSteps(m member) {
	a.printf("Next:")
	if !m.witness && m.keyFile == "" {
		a.printf("  Put the producer's private key into %s, mode 0600 (or set signer.kind = \"keosd\").", filepath.Join(m.home, "keys"))
	} else if m.keyFile != "" {
		a.printf("  The producer's key stays in %s; config.toml names it.", m.keyFile)
	}
	if !m.witness {
		a.printf("  Give the node its chain: name a chain snapshot or the genesis in [bootstrap] of %s,",
			filepath.Join(m.home, "config.toml"))
		a.printf("    or copy blocks and state into %s. It waits for that.", filepath.Join(m.home, "node", "data"))
	}
	if !m.witness && len(m.peers) == 0 {
		a.printf("  Name the p2p addresses of other nodes in %s: node.peers", filepath.Join(m.home, "config.toml"))
	}
	if _, err := config.Load(filepath.Join(m.home, "config.toml"), os.Environ(), nil); err != nil {
		for _, p := range config.Problems(err) {
			if p.Key != "signer.key_file" || m.keyFile != "" {
				a.printf("  %s: %s (%s)", p.Key, p.Message, p.Hint)
			}
		}
	}
	if _, err := os.Stat("/run/systemd/system"); err == nil && m.home == filepath.Dir(a.socket) {
		a.printf("  Start it: systemctl enable --now roundtable")
		return
	}
	a.printf("  Start it: roundtable run --home %s", m.home)
}

// joinText reads the join string; it is better kept out of the command line, which others on the machine can see.
func (a *app) joinText(given string) (string, error) {
	if given != "-" {
		return given, nil
	}
	if columns(a.stdin) > 0 {
		fmt.Fprint(a.err, "Paste the join string: ")
	}
	line, err := bufio.NewReader(a.stdin).ReadString('\n')
	if err != nil && line == "" {
		return "", usagef("such as: roundtable init --home DIR --join - < FILE", "no join string on stdin: %v", err)
	}
	return line, nil
}

// memberList reads --members.
func (l layout) memberList() ([][2]string, error) {
	var list [][2]string
	for _, text := range l.members {
		id, host, given := strings.Cut(text, "=")
		if !given {
			host = id
		}
		if slices.ContainsFunc(list, func(o [2]string) bool { return o[0] == id }) {
			return nil, usagef("give each member its own id", "--members: %q stands there twice", id)
		}
		if err := security.CheckHost(host); err != nil {
			return nil, usagef("such as --members m1=bp1.example.org,m2=bp2.example.org", "--members: %v", err)
		}
		list = append(list, [2]string{id, host})
	}
	for _, w := range l.witnesses {
		if !slices.ContainsFunc(list, func(o [2]string) bool { return o[0] == w }) {
			return nil, usagef("", "--witnesses: %q is none of --members", w)
		}
	}
	return list, nil
}
