package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
	"roundtable/internal/netutil"
	"roundtable/manager"
	"roundtable/node/finalizer"
	"roundtable/node/keeper"
	"roundtable/node/local"
)

// initAndStart sets up and starts a member on this host. It acts as root only to open the operator's files and start
// the service.
func initAndStart(cmd *cobra.Command, o setup.Options) error {
	if o.Dir != "" || o.From != "" {
		return exit.Usagef("omit --dir and --from", "--start only sets up a member on this host")
	}
	name, err := serviceOf(o.Home)
	if err != nil {
		return err
	}
	con, err := newConsole(cmd)
	if err != nil {
		return err
	}
	con.environment = con.loadServiceEnvironment(o.Home)
	if err := checkRunningNodeos(cmd.Context(), con.machine, o, true); err != nil {
		return err
	}
	keepInstancePorts(cmd, &o)
	v := interview{con, bufio.NewReader(con.stdin), o.Home}
	host := con.setupHost()
	host.Stdin = v.askJoin(o)
	host.Overview = localOverview
	if o.Cluster != "" || o.Join != "" || o.Restore.URL != "" || !setup.IsComplete(o.Home) {
		v.askCluster(&o)
	}
	if o.Join == "" {
		o.ID = cmp.Or(o.ID, "m1")
	}
	if err := o.ResolveNodeos(); err != nil {
		return err
	}
	if path, err := exec.LookPath(o.Nodeos); err == nil { // the service has a different PATH
		o.Nodeos = path
	}
	listenOnIPv6(cmd, &o)
	inputs, err := v.askInputs(&o)
	if err != nil {
		return err
	}
	if err := allowLinkedHome(cmd.Context(), con, name); err != nil {
		return err
	}
	if err := allowRepository(cmd.Context(), con, name, o.Restore.URL); err != nil {
		return err
	}
	doctorOpts, err := doctorOptions(cmd.Context(), con, o.Home)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	service, err := setup.OpenService(ctx, name)
	if err != nil {
		return err
	}
	stop := func() error { return stopForCorrection(ctx, con, o.Home, service.Stop) }

	for _, step := range []func() error{
		func() error { return becomeOwner(o.Home) },
		func() error { return setup.Install(ctx, host, o, inputs, stop) },
		func() error { service.ClearFailure(); return checkNewHost(ctx, con, doctorOpts) },
		service.Start,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	con.printf("%s is running, and will start at boot. Ctrl-C leaves it running.", name.Unit())
	if waitsForRepository(con, o.Home) {
		return nil
	}
	overview, err := awaitReadyWithKeys(ctx, con, o.Home)
	if err == nil {
		err = checkInstalledKey(ctx, con, o.Home)
	}
	if err == nil {
		printNextStep(con, o.Home, overview)
	}
	return err
}

// allowLinkedHome prepares the unit for a home that is a link, as home allow does.
func allowLinkedHome(ctx context.Context, con *console, name instance.Name) error {
	if !fsutil.IsLink(name.Home()) {
		return nil
	}
	if err := localSystem(con).Allow(ctx, name.Home(), name.Home()); err != nil {
		return explainAttach(err)
	}
	return nil
}

// keepInstancePorts restores the configured ports of a named instance that has completed its first start.
// assignInstancePorts sees those ports as in use, and would otherwise move the instance to new ones.
func keepInstancePorts(cmd *cobra.Command, o *setup.Options) {
	if instance.Of(o.Home) == instance.Default || local.IsFirstStart(o.Home) {
		return
	}
	c, _ := config.Load(filepath.Join(o.Home, "config.toml"), nil, nil) // even an invalid config has ports
	if c == nil {
		return
	}
	for _, a := range o.Addresses(c) {
		if a.Name != "advertise" && !cmd.Flags().Changed(a.Name) {
			*a.Option = a.Configured
		}
	}
}

// socketClient returns a client that asks only a home's manager. Another member's overview would describe that member.
func socketClient(home string) (*client.Client, error) {
	return client.New(client.Config{Servers: []string{netutil.SocketURL(filepath.Join(home, "api.sock"))}})
}

// localOverview fetches the overview from a home's manager, without falling back to other members.
func localOverview(ctx context.Context, home string) (wire.Overview, error) {
	if !manager.IsRunning(ctx, &config.Config{Manager: config.Manager{Home: home}}) {
		return wire.Overview{}, errors.New("its manager is not running")
	}
	cl, err := socketClient(home)
	if err != nil {
		return wire.Overview{}, err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return cl.Overview(ctx)
}

// stopForCorrection stops a new member so that its setup can be fixed, but only if production is known not to need it.
func stopForCorrection(ctx context.Context, con *console, home string, stop func() error) error {
	if !manager.IsRunning(ctx, &config.Config{Manager: config.Manager{Home: home}}) {
		return stop() // systemd may be about to restart the manager
	}
	cl, err := socketClient(home)
	if err != nil {
		return err
	}
	defer cl.Close()
	o, err := cl.Overview(ctx)
	if err != nil {
		return exit.New(exit.Failed,
			"the member was not stopped, because it is unknown whether production needs its vote: "+err.Error(),
			"run this command again; if the member still does not answer, make sure that the cluster is not producing "+
				"or has a majority without it, and before retrying, run systemctl stop "+instance.Of(home).Service())
	}
	if s := stateOf(o); s.Needed && s.Lease.Holder != "" && s.Lease.Yielded == 0 {
		return exit.New(exit.Failed,
			"the cluster is producing, and has no majority without this member: it was not stopped",
			"first revoke its vote with roundtable members demote "+o.Member+instance.Flag(home)+
				"; restore the vote afterward with members promote")
	}
	con.printf("Stopping the member to apply the correction.")
	return stop()
}

// checkNewHost runs doctor unless the service is already running. A running manager picks up corrected files by itself.
func checkNewHost(ctx context.Context, con *console, doctorOpts doctor.Options) error {
	if _, err := keeper.Inspect(doctorOpts.Home); err == nil {
		return nil
	}
	con.printf("Checking this host.")
	report := doctor.Examine(ctx, doctorOpts)
	report.PrintProblems(con.out, false)
	if report.Failed > 0 {
		return exit.New(exit.Failed, "the service was not started", "fix the failed checks, and run this command again")
	}
	return nil
}

func printNextStep(con *console, home string, o wire.Overview) {
	con.printf("%s is ready.", o.Member)
	f, generated := finalizer.Generated(home)
	if generated && slices.Contains(o.FinalizerKeys[o.Member], f.Key) && o.Finality != nil && o.Finality.State != "off" {
		con.printf("\nRegister its finalizer key, on the machine with your wallet:")
		con.printf("  %s\n", finalizerAction(o, "regfinkey", f.Key, f.Proof))
	}
	flag := instance.Flag(home)
	wanted := 3
	if o.NoProducer {
		wanted = 2
	}
	switch {
	case len(o.Members) < wanted:
		con.printf("Next, invite another host: roundtable members add %s%s", unusedMemberID(o.Members), flag)
		if o.Hold != nil {
			con.printf("There, add the same --restore, --ca-key and --env-file to init, so that it gets the settings too.")
		}
	case o.Hold != nil:
		con.printf("Next, make sure that the old hosts are off, and end the hold: roundtable takeover%s", flag)
	case o.Lease.Yielded != nil:
		con.printf("Next, stop any other node that signs for you, and start producing: roundtable takeover%s", flag)
	default:
		con.printf("Next: roundtable status%s", flag)
	}
}

// unusedMemberID suggests an ID for the next member.
func unusedMemberID(members []wire.Member) string {
	for n := len(members) + 1; ; n++ {
		id := fmt.Sprint("m", n)
		if !slices.ContainsFunc(members, func(m wire.Member) bool { return m.ID == id }) {
			return id
		}
	}
}
