package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
	"roundtable/internal/security"
	"roundtable/node/attach"
)

func attachCommand() *cobra.Command {
	var l setup.Options
	var o attach.Options
	var dry, sharedUser bool
	c := interactive(&cobra.Command{
		Use:   "attach",
		Short: "Add a running local nodeos to a cluster, keeping its data and production",
		Long: `Moves a local nodeos into a cluster, whether systemd, a container or a script runs it. The command
first shows what it will change. The node's data stays where it is. If the node is producing, the
cluster takes over in the gap after your producer's window. A node without a producer-name becomes
a relay.

The command succeeds once the cluster has signed a block or, if your next window is far away, is
ready to sign. Otherwise it returns to the old setup. It is safe to rerun if interrupted. To undo
it, run "roundtable detach".`,
		Example: "roundtable attach --cluster prod --dry-run\n" +
			"roundtable attach --cluster prod --advertise bp1.example.org\nroundtable attach --join - --unit nodeos\n" +
			"roundtable attach --instance testnet --cluster test --unit nodeos-testnet",
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		if err := assignInstancePorts(cmd, &l); err != nil {
			return err
		}
		return explainAttach(runAttach(cmd.Context(), con, l, o, cmd.Flags().Changed, dry, sharedUser))
	})
	d := config.Default()
	f := withYes(c).Flags()
	f.StringVar(&o.Unit, "unit", "", "`NAME` of nodeos' systemd unit (default: the only local nodeos)")
	f.IntVar(&o.PID, "pid", 0, "`PID` of nodeos")
	f.StringVar(&o.StartCommand, "start-command", "", "`COMMAND` that starts nodeos, if it has no unit or container")
	f.StringVar(&o.StopCommand, "stop-command", "",
		"`COMMAND` that stops nodeos; it and --start-command run in nodeos' working directory, and as its user "+
			"unless they call a tool that needs root")
	f.StringVar(&o.Role, "role", "", "the node's `ROLE`, producer or standby, if attach cannot detect it")
	f.StringVar(&l.Cluster, "cluster", "", "create a cluster called `NAME`, with this node as its first member")
	f.StringVar(&l.Join, "join", "", "join a cluster with the `STRING` from roundtable members add; - reads it from stdin")
	f.StringVar(&l.ID, "id", "m1", "with --cluster: `ID` of this member, which cannot be changed later")
	f.StringSliceVar(&l.Producers, "producers", nil, "with --cluster: producer `ACCOUNT`s (default: the node's)")
	f.BoolVar(&o.NoProducer, "no-producer", false, "make it a relay (default if it has neither a producer-name nor a key)")
	f.StringVar(&l.Advertise, "advertise", "", "`HOST` at which the other members reach this one (default: the hostname)")
	f.StringVar(&l.Home, "home", filepath.Dir(localSocket), "home `DIR` to create")
	f.StringVar(&l.Nodeos, "nodeos", "", "`PATH` of nodeos (default: the running binary)")
	f.StringVar(&l.KeyFile, "key-file", "", "`FILE` with the producer's private key (mode 0600), if nodeos has no key")
	f.StringVar(&l.API, "api", allInterfaces(d.Manager.API), "`HOST:PORT` that the API listens on")
	f.StringVar(&l.Raft, "raft", allInterfaces(d.Manager.Raft), "`HOST:PORT` that raft listens on")
	f.StringVar(&l.Gossip, "gossip", allInterfaces(d.Manager.Gossip), "`HOST:PORT` that gossip listens on, TCP and UDP")
	f.StringVar(&o.ManagerStart, "manager-start", "",
		"`COMMAND` that starts the manager and returns (default: the instance's systemd unit)")
	f.StringVar(&o.ManagerStop, "manager-stop", "", "`COMMAND` that stops the manager")
	f.BoolVar(&sharedUser, "allow-shared-user", false,
		"attach even if nodeos runs as root or as the user of another instance, whose keys it could then read")
	f.BoolVar(&dry, "dry-run", false, "only show what would change")
	return c
}

// runAttach begins or resumes an attach. given reports whether a flag is on the command line.
func runAttach(
	ctx context.Context, con *console, l setup.Options, o attach.Options, given func(flag string) bool, dry, sharedUser bool,
) error {
	home, err := fsutil.Abs(l.Home)
	if err != nil {
		return err
	}
	l.Home = home
	o.Home = home
	o.Cluster = l.Cluster
	o.Producers = l.Producers
	o.Program = l.Nodeos
	o.KeyFile = l.KeyFile
	steps, done, err := newSteps(con, home)
	if err != nil {
		return err
	}
	defer done()
	if r, err := attach.ReadRecord(home); err == nil && r.Step != attach.Preparing {
		if dry {
			con.printf("An attach was interrupted at step %q; run without --dry-run to resume it.", r.Step)
			return nil
		}
		printClusterOf(con.machine, home)
		return withLock(ctx, steps, func(ctx context.Context) error {
			if r, err = attach.ReadRecord(home); err != nil { // another run may have changed it before we took the lock
				return err
			}
			if err := applyResumeFlags(con, r, l, o, given); err != nil {
				return err
			}
			return steps.Resume(ctx, r)
		}, home, r.Data)
	} else if errors.Is(err, fs.ErrNotExist) {
		if err := checkHomeForAttach(home); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if err := checkAttach(&l, &o); err != nil {
		return err
	}
	cluster := l.Cluster
	if l.Join != "" { // stdin can be read only once
		if l.Join, err = setup.ReadJoinString(con.setupHost(), l.Join); err != nil {
			return err
		}
		join, err := security.ParseJoin(l.Join)
		if err != nil {
			return exit.Usagef("copy the whole string that roundtable members add printed", "%v", err)
		}
		o.Member = join.Member
		cluster = "the one at " + strings.Join(join.APIs, ", ")
	}
	plan, err := attach.Look(ctx, steps.System, o)
	if err != nil {
		return err
	}
	if o.ManagerStart == "" && !sharedUser {
		if err := checkIsolated(con.machine, home, plan.Node.UID); err != nil {
			return err
		}
	}
	if err := setup.CheckRepeatedAttach(l); err != nil {
		return err
	}
	if _, err := steps.Cluster.State(ctx); err != nil { // a manager that a killed attach has left may hold the ports
		if err := checkManagerPorts(ctx, l); err != nil {
			return err
		}
	}
	printCluster(con.err, cluster, home)
	items := append(plan.Lines(), "ports: "+l.Ports())
	if l.Join != "" {
		items = append(items, "the join string is for member "+o.Member)
	}
	text := "- " + strings.Join(items, "\n- ")
	if dry || con.yes {
		con.printf("%s", text)
	}
	if dry {
		return nil
	}
	question := func() (string, error) { return text + "\nNothing has changed yet. Continue?", nil }
	if err := con.confirm("attach nodeos", question); err != nil {
		return err
	}
	l.NoProducer = plan.NoProducer
	l.KeyFile = "" // the plan copies the keys, since the manager runs as another user
	l.Attached = plan
	l.HTTP = plan.HTTP
	l.P2P = plan.P2P
	l.Nodeos = plan.Program
	l.NodeArgs = plan.Settings.Args
	l.Producers = plan.Producers
	err = withLock(ctx, steps, func(ctx context.Context) error {
		return steps.Attach(ctx, plan, func() error { return setup.Attach(ctx, con.setupHost(), l) })
	}, home, plan.Node.DataDir)
	if err == nil {
		con.out.Line("nodeos now belongs to the cluster: roundtable status%s. To undo it: roundtable detach%[1]s",
			instance.Flag(home))
	}
	return err
}

// checkHomeForAttach rejects a home that is already in use. The caller has found no attach record there.
func checkHomeForAttach(home string) error {
	if !setup.IsComplete(home) {
		return setup.CheckUnused(home)
	}
	return exit.New(exit.Failed, home+" is a manager's home already: nothing was changed",
		"if init created it by mistake, run systemctl disable --now "+instance.Of(home).Service()+
			", move the home's contents aside, and run this command again; to join, first get a new invitation on "+
			"another member's host (members remove ID if it is listed, then members add ID); "+
			"for a second cluster on this host, add --instance NAME")
}

// checkAttach validates the flags and fills in defaults.
func checkAttach(l *setup.Options, o *attach.Options) error {
	switch {
	case (l.Cluster == "") == (l.Join == ""):
		return exit.Usagef("--cluster NAME creates a cluster; --join - joins one, after roundtable members add",
			"specify either --cluster or --join")
	case hasLoneCommand(*o):
		return errLoneCommand
	case o.Unit != "" && o.StartCommand != "":
		return exit.Usagef("the unit already starts and stops nodeos", "--unit cannot be combined with --start-command")
	case o.ManagerStart == "" && os.Geteuid() != 0:
		return exit.Usagef("run it as root: sudo roundtable attach ...", "only root can change services")
	}
	if l.Join != "" {
		l.ID = ""
	} else {
		o.Member = l.ID
	}
	if l.Producers == nil {
		l.Producers = []string{"any"} // a placeholder; the plan detects the real ones
	}
	given := *l
	if l.Join != "" {
		given.Producers = nil
	}
	if err := given.Check(); err != nil {
		return err
	}
	l.Advertise = given.Advertise
	l.KeyFile = given.KeyFile
	return nil
}

// withLock calls do() while holding the lock on dirs. Signals cancel its context.
func withLock(ctx context.Context, steps *attach.Steps, do func(context.Context) error, dirs ...string) error {
	release, err := attach.Lock(dirs...)
	if err != nil {
		return err
	}
	defer release()
	ctx, stop := trapSignals(ctx, steps.Say)
	defer stop()
	return do(ctx)
}

func explainAttach(err error) error {
	var p *attach.Problem
	var s *attach.Stopped
	switch {
	case errors.As(err, &s):
		return exit.From(exit.Failed, err)
	case errors.As(err, &p):
		return exit.New(exit.Failed, p.Text, p.Hint)
	}
	return err
}

// newSteps returns the attach steps for this machine and the home's manager. Call done afterward.
func newSteps(con *console, home string) (steps *attach.Steps, done func(), err error) {
	cl, err := socketClient(home)
	if err != nil {
		return nil, nil, err
	}
	var mu sync.Mutex // the signal handler logs concurrently
	logf := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		con.err.Line("%s", exit.Scrub(fmt.Sprintf(format, args...))) // it may quote the operator's commands
	}
	r := &programRunner{logf: logf}
	steps = &attach.Steps{System: attach.ThisSystem(r.run), Cluster: &localMember{cl: cl, home: home}, Now: con.now, Say: logf}
	return steps, func() { r.close(logf) }, nil
}
