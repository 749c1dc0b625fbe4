package main

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/setup"
	"roundtable/config"
	"roundtable/internal/instance"
)

func initCommand() *cobra.Command {
	var l setup.Options
	var start bool
	var files restoreFiles
	c := &cobra.Command{
		Use:   "init",
		Short: "Set up a member on this host, or only create its home (configuration, certificates, keys)",
		Long: `With --start, as root, it sets up and starts a member on a new host: it copies the key, nodeos.ini and
the snapshot into the home, runs doctor, starts the service, and waits until the node is in sync. On a
terminal it asks for what is missing. After a failure, run it again with corrected options or files: that
works until the member first becomes ready. A founder that is alone and has never produced still accepts
a different --advertise, different ports, or --join. Nothing signs before "roundtable takeover".
For a nodeos that is already running, use "roundtable attach" instead.
  roundtable init --start --cluster NAME --producers ACCOUNT
  roundtable init --start --cluster NAME --no-producer
  roundtable init --start --join -

After the loss of all hosts, --restore founds the cluster again from the record that it has saved in its
backup repository. It is held until "roundtable takeover", so a rehearsal is harmless:
  roundtable init --start --restore URL --ca-key FILE [--env-file FILE]

Without --start, it only creates a home, and never overwrites a file. It uses the home's keys,
nodeos.ini and snapshot.bin.

Create the first member. This generates the cluster's CA and prints the tokens once:
  roundtable init --home DIR --id m1 --cluster NAME --producers ACCOUNT [--advertise HOST]

Create a member that was invited with "roundtable members add":
  roundtable init --home DIR --join - [--advertise HOST]

Create all members at once, for containers. A rerun adds what is missing:
  roundtable init --dir DIR --members m1=host1,m2=host2,m3=host3 --cluster NAME --producers ACCOUNT

Copy one of those homes into place, for example from a Kubernetes Secret:
  roundtable init --home DIR --from DIR

With --instance NAME in place of --home, the member gets ports that no other instance has. Root
creates the files as the home's owner.`,
		Example: "roundtable init --home /var/lib/roundtable --id m1 --cluster prod --producers mybp " +
			"--advertise bp1.example.org --nodeos /usr/bin/nodeos\n" +
			"roundtable init --home /var/lib/roundtable --join - --advertise bp2.example.org\n" +
			"roundtable init --dir /homes --members m1,m2,m3 --cluster demo --producers bp --demo-chain",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l.NodeosGiven = cmd.Flags().Changed("nodeos")
			if start && l.Home == "" {
				l.Home = instance.Default.Home()
			}
			l.Home = instance.ServiceHome(machineOf(cmd).root, l.Home)
			if err := assignInstancePorts(cmd, &l); err != nil {
				return err
			}
			if err := files.open(cmd, &l); err != nil {
				return err
			}
			if start {
				return initAndStart(cmd, l)
			}
			listenOnIPv6(cmd, &l)
			err := checkRunningNodeos(cmd.Context(), machineOf(cmd), l, false)
			if err != nil {
				return err
			}
			if l.Home, err = enterHome(l.Home); err != nil {
				return err
			}
			return setup.Run(cmd.Context(), machineOf(cmd).setupHost(), l)
		},
	}
	f := c.Flags()
	f.BoolVar(&start, "start", false, "as root: also copy the files into the home, check the host, and start the service")
	f.BoolVar(&l.NoProducer, "no-producer", false, "for a cluster of relays and API nodes, which has no key")
	f.StringVar(&l.PublicAPI, "public-api", "", "`HOST:PORT` on which to serve the public chain API")
	f.StringVar(&l.Home, "home", "", "home `DIR` to create for one manager")
	f.StringVar(&l.ID, "id", "", "`ID` of the first member, which cannot be changed later")
	f.StringVar(&l.Cluster, "cluster", "", "cluster `NAME`")
	f.StringSliceVar(&l.Producers, "producers", nil, "producer `ACCOUNT`s")
	f.StringVar(&l.Join, "join", "",
		"join a cluster with the `STRING` from roundtable members add, which is secret until used; - reads it "+
			"from stdin")
	f.StringVar(&l.Advertise, "advertise", "", "`HOST` at which the other members reach this one (default: the hostname)")
	f.StringSliceVar(&l.Hosts, "host", nil, "extra `HOST`s for the certificate, such as the name of a load balancer")
	f.BoolVar(&l.Witness, "witness", false, "create a witness, which votes but has no node")
	f.BoolVar(&l.Reader, "reader", false,
		"create a reader, which never signs and turns its node's blocks into Firehose files and streams")
	f.StringVar(&l.Dir, "dir", "", "create the homes of all members in `DIR`")
	f.StringSliceVar(&l.Members, "members", nil, "`ID=HOST` of each member, founder first; HOST defaults to ID")
	f.StringSliceVar(&l.Witnesses, "witnesses", nil, "`ID`s of the --members that are witnesses")
	f.StringSliceVar(&l.Readers, "readers", nil, "`ID`s of the --members that are readers")
	f.StringVar(&l.Mounted, "at", "",
		"with --dir: the `DIR` that each home will be deployed to (default: where it is created)")
	f.StringVar(&l.Nodeos, "nodeos", "nodeos", "`PATH` of nodeos")
	f.StringArrayVar(&l.NodeArgs, "node-arg", nil, "`ARGUMENT` for nodeos, repeatable")
	f.StringVar(&l.KeyFile, "key-file", "",
		"`FILE` with the producer's private key, mode 0600; only --start and --dir copy it")
	f.StringVar(&l.TokenDir, "token-dir", "",
		"write tokens to `DIR`/admin.token, operate.token and read.token instead of printing them")
	f.StringVar(&l.From, "from", "",
		"with --home only: copy the home in `DIR`, which --dir created, once; existing files are kept")
	f.StringVar(&l.ScraperDir, "scraper-dir", "",
		"with --dir: write ca.pem and a read token to `DIR` for deploy/prometheus")
	f.BoolVar(&l.DemoChain, "demo-chain", false, "with --dir: generate a producer key and a new simnodeos chain")
	d := config.Default()
	f.StringVar(&l.API, "api", allInterfaces(d.Manager.API), "`HOST:PORT` that the API listens on")
	f.StringVar(&l.Raft, "raft", allInterfaces(d.Manager.Raft), "`HOST:PORT` that raft listens on")
	f.StringVar(&l.Gossip, "gossip", allInterfaces(d.Manager.Gossip), "`HOST:PORT` that gossip listens on, TCP and UDP")
	f.StringVar(&l.HTTP, "http", d.Node.HTTP, "`HOST:PORT` of nodeos' API, loopback only")
	f.StringVar(&l.P2P, "p2p", allInterfaces(d.Node.P2P), "`HOST:PORT` that nodeos listens on for p2p")
	f.StringVar(&l.Start.Template, "config-template", "",
		"`FILE` with your own lines for nodeos' config.ini; only --start copies it")
	f.StringVar(&l.Start.Snapshot, "snapshot", "",
		"chain snapshot that the node starts from: a `FILE`, which only --start copies, or an https:// URL")
	f.StringSliceVar(&l.Start.Peers, "peers", nil,
		"p2p `HOST:PORT` of each peer outside the cluster; members find each other")
	f.BoolVar(&l.Start.NoFailover, "nofailover", false,
		"do not produce until the nofailover line is deleted from config.toml")
	files.addFlags(c, &l)
	return c
}

// listenOnIPv6 makes nodeos listen on both address families if other members may reach this host by IPv6. Unlike the
// manager, nodeos treats 0.0.0.0 as IPv4 only.
func listenOnIPv6(cmd *cobra.Command, o *setup.Options) {
	if cmd.Flags().Changed("p2p") {
		return
	}
	hostname, _ := os.Hostname() // Options.Check reports a missing hostname
	hosts := []string{cmp.Or(o.Advertise, hostname)}
	if len(o.Members) > 0 {
		hosts = o.Members
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), 2*time.Second)
	defer cancel()
	for _, host := range hosts {
		// A name that is not in DNS yet counts as IPv4.
		addresses, _ := net.DefaultResolver.LookupNetIP(ctx, "ip6", host[strings.IndexByte(host, '=')+1:])
		if slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.IsGlobalUnicast() || a.String() == host }) {
			o.P2P = strings.Replace(o.P2P, "0.0.0.0", "[::]", 1)
		}
	}
}

func allInterfaces(addr string) string { return strings.Replace(addr, "127.0.0.1", "0.0.0.0", 1) }

func (m machine) setupHost() setup.Host {
	return setup.Host{
		Stdin: m.stdin, Stdout: m.stdout, Stderr: m.stderr, Now: m.now, Client: memberClient,
	}
}
