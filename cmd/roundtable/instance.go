package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
)

func instanceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "instance", Short: "Prepare this host for a member of another cluster", Args: onlyArgs(),
		Long: `One host can run members of several clusters, such as one for mainnet and one for a testnet. Each additional
member is an instance with its own unit (roundtable@NAME), user, home, ports and environment. Select
it with --instance NAME. To list the instances, run: roundtable clusters`,
		Example: "roundtable instance add testnet",
		RunE:    showHelp,
	}
	cmd.AddCommand(interactive(&cobra.Command{
		Use: "add NAME", Short: "Create the user and the empty home of an instance", Args: cobra.ExactArgs(1),
		Long: `Creates the user roundtable-NAME and the home /var/lib/roundtable-instances/NAME, for roundtable init.
It needs root, starts nothing, and does not change an instance that is in use. roundtable attach does
not need this step.`,
		Example: "roundtable instance add testnet",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		name, err := instance.Parse(args[0])
		switch {
		case err != nil:
			return exit.From(exit.Usage, err)
		case name == instance.Default:
			return exit.Usagef("choose another name, such as testnet", "the package creates the default instance")
		case os.Geteuid() != 0:
			return exit.Usagef("run it as root: sudo roundtable instance add "+args[0], "only root can create users")
		}
		if err := addInstance(cmd.Context(), name); err != nil {
			return err
		}
		con.printf("%s is the home of %s.", name.Home(), name.Unit())
		if !instance.InUse(name.Home()) {
			con.printf("Next: roundtable init --start --instance %s", name)
		}
		return nil
	}))
	return cmd
}

// addInstance creates an instance's user and home. A home that is in use keeps its owner, which may be nodeos' user.
func addInstance(ctx context.Context, name instance.Name) error {
	entry := fmt.Sprintf(`u %s - "Roundtable %s" %s`, name.User(), name, name.Home())
	if out, err := exec.CommandContext(ctx, "systemd-sysusers", "--inline", entry).CombinedOutput(); err != nil {
		return exit.New(exit.Failed, strings.TrimSpace(fmt.Sprintf("cannot create the user %s: %v\n%s", name.User(), err, out)),
			"instances need systemd; without it, run each manager as its own user with its own --home")
	}
	if instance.InUse(name.Home()) {
		return nil
	}
	u, err := user.Lookup(name.User())
	if err != nil {
		return err
	}
	uid, uidErr := strconv.Atoi(u.Uid)
	gid, gidErr := strconv.Atoi(u.Gid)
	if err := errors.Join(uidErr, gidErr, os.MkdirAll(name.Home(), 0o700)); err != nil {
		return err
	}
	return errors.Join(os.Chmod(instance.HomesDir, 0o755), os.Chmod(name.Home(), 0o700), os.Chown(name.Home(), uid, gid))
}

// assignInstancePorts finds the host's other instances, and picks free ports for a named instance, except for ports set
// by flags. It ignores a home without a systemd unit, since such a home may be meant for another host.
func assignInstancePorts(cmd *cobra.Command, o *setup.Options) error {
	home, err := fsutil.Abs(o.Home)
	name := instance.Of(home)
	if err != nil || o.Home == "" || home != name.Home() {
		return err
	}
	o.Home = home
	if o.Neighbors, err = setup.FindNeighbors(machineOf(cmd).root, home); err != nil || name == instance.Default {
		return err
	}
	var defaults []*string
	for flag, address := range map[string]*string{
		"api": &o.API, "raft": &o.Raft, "gossip": &o.Gossip, "http": &o.HTTP, "p2p": &o.P2P,
	} {
		if f := cmd.Flag(flag); f != nil && !f.Changed {
			defaults = append(defaults, address)
		}
	}
	if o.Reader {
		host, _, _ := net.SplitHostPort(o.API) // as in the default of reader.listen
		o.ReaderListen = net.JoinHostPort(host, "10015")
		defaults = append(defaults, &o.ReaderListen)
	}
	return setup.ShiftPorts(cmd.Context(), o.Neighbors, defaults)
}

// checkIsolated refuses to run the manager of a home as a user who could read another instance's keys.
func checkIsolated(m machine, home string, uid int) error {
	neighbors, err := setup.FindNeighbors(m.root, home)
	for _, n := range neighbors {
		if n.ExposedTo(uid) {
			return exit.New(exit.Failed,
				fmt.Sprintf("the manager would run as nodeos' user (uid %d), who can read the keys of %s", uid, n.Name.Unit()),
				"run this nodeos as a separate user first, or accept the risk with --allow-shared-user")
		}
	}
	return err
}
