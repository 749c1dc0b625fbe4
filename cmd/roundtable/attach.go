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

	"roundtable/attach"
	"roundtable/config"
	"roundtable/security"
)

// attachCommand is `roundtable attach`.
func (a *app) attachCommand() *cobra.Command {
	var l layout
	var o attach.Options
	dry := false
	c := &cobra.Command{
		Use:   "attach",
		Short: "Add a running local nodeos to a cluster, keeping its data and production",
		Long: `Moves a local nodeos into a cluster, whether systemd, a container or a script runs it. Shows the
changes first. The data stays where it is. If the node produces, it is replaced in the gap after its
window. Succeeds when the cluster has signed a block or, if our window is far away, is ready to.
Otherwise it goes back to the old node. Safe to rerun if interrupted; roundtable detach undoes it.`,
		Example: "roundtable attach --cluster prod --dry-run\nroundtable attach --cluster prod --advertise bp1.example.org\nroundtable attach --join - --unit nodeos",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.prepare(); err != nil {
				return err
			}
			return explain(a.attach(cmd.Context(), l, o, dry))
		},
	}
	d := config.Default()
	f := a.mayAsk(c).Flags()
	f.StringVar(&o.Unit, "unit", "", "`NAME` of nodeos' systemd unit (default: the only local nodeos)")
	f.IntVar(&o.PID, "pid", 0, "`PID` of nodeos")
	f.StringVar(&o.StartCommand, "start-command", "", "`COMMAND` to start nodeos without a unit or container")
	f.StringVar(&o.StopCommand, "stop-command", "", "`COMMAND` to stop nodeos; both run in nodeos' working directory")
	f.StringVar(&o.Role, "role", "", "the node's `ROLE`, producer or standby, if attach cannot observe it")
	f.StringVar(&l.cluster, "cluster", "", "create cluster `NAME` with this node")
	f.StringVar(&l.join, "join", "", "join `STRING` from roundtable members add, - for stdin")
	f.StringVar(&l.id, "id", "m1", "with --cluster: permanent member `ID`")
	f.StringSliceVar(&l.producers, "producers", nil, "with --cluster: producer `ACCOUNT`s (default: the node's)")
	f.StringVar(&l.advertise, "advertise", "", "`HOST` advertised to other members (default: the hostname)")
	f.StringVar(&l.home, "home", filepath.Dir(localSocket), "home `DIR` to create")
	f.StringVar(&l.nodeos, "nodeos", "", "`PATH` of nodeos (default: the running binary)")
	f.StringVar(&l.keyFile, "key-file", "", "producer's private key `FILE` (mode 0600), if nodeos has no key")
	f.StringVar(&l.api, "api", everywhere(d.Manager.API), "API listen `HOST:PORT`")
	f.StringVar(&l.raft, "raft", everywhere(d.Manager.Raft), "raft listen `HOST:PORT`")
	f.StringVar(&l.gossip, "gossip", everywhere(d.Manager.Gossip), "gossip listen `HOST:PORT`, TCP and UDP")
	f.StringVar(&o.ManagerStart, "manager-start", "", "`COMMAND` that starts the manager and returns (default: systemctl enable --now roundtable)")
	f.StringVar(&o.ManagerStop, "manager-stop", "", "`COMMAND` that stops the manager")
	f.BoolVar(&dry, "dry-run", false, "only show what would change")
	return c
}

func (a *app) attach(ctx context.Context, l layout, o attach.Options, dry bool) error {
	home, err := filepath.Abs(l.home)
	if err != nil {
		return err
	}
	l.home, o.Home, o.Cluster, o.Producers, o.Program, o.KeyFile = home, home, l.cluster, l.producers, l.nodeos, l.keyFile
	steps, done := a.steps(home)
	defer done()
	if r, err := attach.ReadRecord(home); err == nil && r.Step != attach.Preparing {
		if dry {
			a.printf("An attach was interrupted at the step %q; without --dry-run it goes on.", r.Step)
			return nil
		}
		return exclusively(ctx, steps, func(ctx context.Context) error {
			if r, err = attach.ReadRecord(home); err != nil { // another run may have changed it before the lock
				return err
			}
			return steps.Resume(ctx, r)
		}, home, r.Data)
	} else if errors.Is(err, fs.ErrNotExist) {
		if err := untouched(home); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if err := checkAttach(&l, &o); err != nil {
		return err
	}
	if l.join != "" { // read once
		if l.join, err = a.joinText(l.join); err != nil {
			return err
		}
		join, err := security.ParseJoin(l.join)
		if err != nil {
			return usagef("copy what roundtable member add printed, all of it", "%v", err)
		}
		o.Member = join.Member
	}
	plan, err := attach.Look(ctx, steps.System, o)
	if err != nil {
		return err
	}
	text := "- " + strings.Join(plan.Lines(), "\n- ")
	if dry || a.flags.yes {
		a.printf("%s", text)
	}
	if dry {
		return nil
	}
	if err := a.confirm("attach nodeos", func() (string, error) { return text + "\nGo on?", nil }); err != nil {
		return err
	}
	l.keyFile = "" // the plan has its keys: the manager runs as another user
	l.attached, l.http, l.p2p, l.nodeos, l.nodeArgs, l.producers = plan, plan.HTTP, plan.P2P, plan.Program, plan.Settings.Args, plan.Producers
	err = exclusively(ctx, steps, func(ctx context.Context) error {
		return steps.Attach(ctx, plan, func() error {
			if l.join != "" {
				return a.joinCluster(ctx, l)
			}
			return a.found(l)
		})
	}, home, plan.Node.DataDir)
	if err == nil {
		a.printf("nodeos belongs to the cluster now: roundtable status. The way back: roundtable detach")
	}
	return err
}

// checkAttach refuses what makes no sense together.
func checkAttach(l *layout, o *attach.Options) error {
	switch {
	case (l.cluster == "") == (l.join == ""):
		return usagef("--cluster NAME founds one with this node, --join - joins one: roundtable member add", "name either --cluster or --join")
	case (o.StartCommand == "") != (o.StopCommand == ""), (o.ManagerStart == "") != (o.ManagerStop == ""):
		return usagef("the way back needs both", "a command that starts and one that stops go together")
	case o.Unit != "" && o.StartCommand != "":
		return usagef("the unit starts and stops it", "--unit goes without --start-command")
	case o.ManagerStart == "" && os.Geteuid() != 0:
		return usagef("run it as root: sudo roundtable attach ...", "only root can change services")
	}
	if l.join != "" {
		l.id = ""
	} else {
		o.Member = l.id
	}
	if l.producers == nil {
		l.producers = []string{"any"} // the plan has them
	}
	given := *l
	if l.join != "" {
		given.producers = nil
	}
	if err := given.check(); err != nil {
		return err
	}
	l.advertise, l.keyFile = given.advertise, given.keyFile
	return nil
}

// exclusively runs steps that neither a second attach or detach nor a signal may disturb.
func exclusively(ctx context.Context, steps *attach.Steps, do func(context.Context) error, dirs ...string) error {
	release, err := attach.Lock(dirs...)
	if err != nil {
		return err
	}
	defer release()
	ctx, stop := surviveSignals(ctx, steps.Say)
	defer stop()
	return do(ctx)
}

// explain gives an error its hint.
func explain(err error) error {
	var p *attach.Problem
	var s *attach.Stopped
	switch {
	case errors.As(err, &s):
		return &failure{exitFailed, err.Error(), s.Hint}
	case errors.As(err, &p):
		return &failure{exitFailed, p.Text, p.Hint}
	}
	return err
}

// steps works on this machine, with the manager of a home. Call done at the end.
func (a *app) steps(home string) (steps *attach.Steps, done func()) {
	var mu sync.Mutex // a signal is answered at any time
	say := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		a.err.line("%s", fmt.Sprintf(format, args...))
	}
	r := new(runner)
	steps = &attach.Steps{System: attach.ThisSystem(r.run), Cluster: &localMember{a: a, home: home}, Now: a.now, Say: say}
	return steps, func() { r.close(say) }
}
