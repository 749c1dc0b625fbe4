package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/clock"
	"roundtable/cmd/roundtable/internal/doctor"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/setup"
	"roundtable/cmd/roundtable/internal/target"
	"roundtable/internal/finalizerkey"
	"roundtable/internal/instance"
	"roundtable/internal/keeper"
)

// syncPatience is how long init --start waits for a member that shows no progress.
const syncPatience = 2 * time.Minute

// initAndStart takes a host to a running member. Root only opens the operator's files and starts the service.
func initAndStart(cmd *cobra.Command, o setup.Options) error {
	if o.Dir != "" || o.From != "" {
		return exit.Usagef("leave out --dir and --from", "--start is for the member of this host")
	}
	name, err := serviceOf(o.Home)
	if err != nil {
		return err
	}
	con, err := newConsole(cmd)
	if err != nil {
		return err
	}
	v := interview{con, bufio.NewReader(con.stdin), o.Home}
	if o.Cluster != "" || o.Join != "" || !setup.IsComplete(o.Home) {
		v.askCluster(&o)
	}
	if o.Join == "" {
		o.ID = cmp.Or(o.ID, "m1")
	}
	if path, err := exec.LookPath(o.Nodeos); err == nil { // the service has another PATH
		o.Nodeos = path
	}
	listenOnIPv6(cmd, &o)
	inputs, err := v.askInputs(&o)
	if err != nil {
		return err
	}
	exam, err := doctorOptions(cmd.Context(), con, o.Home)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	startService, err := setup.PrepareStart(ctx, name)
	if err != nil {
		return err
	}

	for _, step := range []func() error{
		func() error { return becomeOwner(o.Home) },
		func() error { return setup.Install(ctx, con.setupHost(), o, inputs) },
		func() error { return checkNewHost(ctx, con, exam) },
		startService,
		func() error { return setup.Started(o.Home) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	con.printf("%s runs, also after a reboot. Ctrl-C leaves it running.", name.Unit())
	overview, err := awaitReadyWithKeys(ctx, con, o.Home)
	if err == nil {
		printNextStep(con, o.Home, overview)
	}
	return err
}

// checkNewHost runs doctor before a start. A manager that runs already takes corrected files by itself.
func checkNewHost(ctx context.Context, con *console, exam doctor.Options) error {
	if _, err := keeper.Inspect(exam.Home); err == nil {
		return nil
	}
	con.printf("Checking this host.")
	report := doctor.Examine(ctx, exam)
	if report.PrintProblems(con.out, false); report.Failed > 0 {
		return exit.New(exit.Failed, "the service was not started", "correct what has failed, and run this command again")
	}
	return nil
}

// awaitReady shows the progress of a home's member until it is in sync and votes.
func awaitReady(ctx context.Context, con *console, home string) (wire.Overview, error) {
	cl, err := target.Profile{Home: home}.Connect(client.Config{}, con.stdin, con.now)
	if err != nil {
		return wire.Overview{}, err
	}
	display := con.err.Progress()
	defer display.Clear()
	head, last := uint32(0), ""
	for began, advanced, shown := con.now(), con.now(), (time.Time{}); ; {
		o, err := cl.Overview(ctx)
		var self wire.Member
		if i := slices.IndexFunc(o.Members, func(m wire.Member) bool { return m.ID == o.Member }); i >= 0 {
			self = o.Members[i]
		}
		waitsFor := memberProgress(o, self)
		if err != nil {
			waitsFor = err.Error()
		}
		catchesUp := self.Head.Num > head && isBehind(o, self)
		downloads := self.Node == "stopped" && waitsFor != last
		if head, last = self.Head.Num, waitsFor; catchesUp || downloads || self.Node == "starting" {
			advanced = con.now()
		}
		switch {
		case waitsFor == "":
			return o, nil
		// A node that had failed before this run is tried again within 30 s.
		case con.now().Sub(advanced) > syncPatience, self.Node == "failed" && con.now().Sub(began) > time.Minute:
			return o, exit.New(exit.Failed, "the member is not ready: "+waitsFor,
				"the service keeps trying: see roundtable status"+instance.Flag(home)+", then run this command again")
		case display.Live() || con.now().Sub(shown) >= progressLineEvery:
			shown = con.now()
			display.Show(waitsFor)
		}
		if err := clock.Sleep(ctx, time.Second); err != nil {
			return o, err
		}
	}
}

// memberProgress returns what a new member still waits for, or "".
func memberProgress(o wire.Overview, self wire.Member) string {
	unconfirmed := slices.ContainsFunc(o.Alerts, func(a wire.Alert) bool {
		return a.Code == wire.AlertMemberUnconfirmed && a.Member == self.ID
	})
	// These are never fit, however well their node is.
	excluded := self.Role == wire.RoleReader || self.NoFailover || unconfirmed
	works := self.Fit || excluded && self.Node == "running" && self.Head.Num > 0
	switch {
	case self.ID == "":
		return "joining the cluster"
	case self.Role != wire.RoleWitness && !works:
		return fmt.Sprintf("the node is %s, at block %d: %s", self.Node, self.Head.Num, self.Reason)
	case self.Role != wire.RoleWitness && isBehind(o, self): // a node without peers is fit, so that it can restart a chain
		return fmt.Sprintf("the node is at block %d, which is not recent, and has %d peers", self.Head.Num, self.Peers)
	case self.Suffrage != "voter" && !unconfirmed:
		return "waiting for its vote"
	}
	return ""
}

// isBehind reports whether a member's newest block is more than a minute old.
func isBehind(o wire.Overview, m wire.Member) bool {
	now, err := time.Parse(time.RFC3339, o.At)
	return err != nil || now.Sub(time.UnixMilli(m.Head.Slot.UnixMilli())) > time.Minute
}

func printNextStep(con *console, home string, o wire.Overview) {
	con.printf("%s is ready.", o.Member)
	f, generated := finalizerkey.Generated(home)
	if generated && slices.Contains(o.FinalizerKeys[o.Member], f.Key) && o.Finality != nil && o.Finality.State != "off" {
		con.printf("\nRegister its finalizer key, on the machine with your wallet:")
		con.printf("  %s\n", finalizerAction(o, "regfinkey", f.Key, f.Proof))
	}
	flag, wanted := instance.Flag(home), 3
	if o.NoProducer {
		wanted = 2
	}
	switch {
	case len(o.Members) < wanted:
		con.printf("Next, invite another host: roundtable members add m%d%s", len(o.Members)+1, flag)
	case o.Lease.Yielded != nil:
		con.printf("Next, stop any other node that signs for you, and begin to produce: roundtable takeover%s", flag)
	default:
		con.printf("Next: roundtable status%s", flag)
	}
}
