package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/node/update"
	"roundtable/node/versions"
)

func nodeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "node", Short: "Stop or start one member's nodeos, or stage a new version", Args: onlyArgs(),
		Example: "roundtable node stop\nroundtable node start\nroundtable node stage antelope-spring_1.2.2_amd64.deb",
		RunE:    showHelp,
	}
	cmd.AddCommand(nodeStopCommand(), nodeStartCommand(), nodeStageCommand())
	return cmd
}

func nodeStopCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "stop [MEMBER]", Short: "Stop a member's node for work on its data; the member keeps its vote",
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: firstArg(completeMembers),
		Long: `Moves production away from the member, puts it into maintenance, and returns once its nodeos has
stopped. It stays stopped until "roundtable node start", also across restarts of the host. The command
is refused if no other member can produce, or if the holder needs this node to reach the chain.
On a member's host, MEMBER defaults to that member. Needs the operate role.`,
		Example: "roundtable node stop\nroundtable node stop m2",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return commandNode(cmd.Context(), args, con, cl, cl.StopNode, func(w *term.Printer, v wire.NodeState) {
			w.Line("the node of %s is stopped; to start it: roundtable node start %[1]s", v.Member)
		})
	})
}

func nodeStartCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "start [MEMBER]", Short: "Start a member's node again",
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: firstArg(completeMembers),
		Long: `Ends the member's maintenance, and returns once its nodeos runs. Production stays where it is.
On a member's host, MEMBER defaults to that member. Needs the operate role.`,
		Example: "roundtable node start\nroundtable node start m2",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return commandNode(cmd.Context(), args, con, cl, cl.StartNode, func(w *term.Printer, v wire.NodeState) {
			w.Line("the node of %s is running", v.Member)
		})
	})
}

// nodeRequest is client.Client's StopNode or StartNode.
type nodeRequest = func(context.Context, string, ...client.Option) (wire.NodeState, error)

func commandNode(
	ctx context.Context, args []string, con *console, cl *client.Client, send nodeRequest,
	render func(*term.Printer, wire.NodeState),
) error {
	member, err := namedOrLocalMember(ctx, args, cl)
	if err != nil {
		return err
	}
	con.err.Line("waiting for the node of %s; Ctrl-C ends only the wait", member)
	err = change(ctx, con, bind(send, member), render)
	if errors.Is(err, client.ErrOtherHost) {
		return exit.New(exit.Failed, "the local socket reaches only this host's member, which is not "+member,
			"run this on the host of "+member+", or with --server and a token")
	}
	return err
}

// namedOrLocalMember returns the member that the arguments name, or else the one on this host.
func namedOrLocalMember(ctx context.Context, args []string, cl *client.Client) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	home := localHome(cl)
	if home == "" {
		return "", exit.Usagef("list the members with: roundtable members", "name the member")
	}
	o, err := localOverview(ctx, home)
	return o.Member, err
}

func nodeStageCommand() *cobra.Command {
	tag := ""
	cmd := atHomeAsRoot(&cobra.Command{
		Use: "stage FILE", Short: "Unpack a .deb of nodeos on this host, for an upgrade", Args: cobra.ExactArgs(1),
		Long: `Unpacks a .deb, an archive or a plain binary of nodeos into the home's versions folder, and checks
that it runs on this host. The running node and the system's packages are not touched. Do this on every
host that has a node, then run "roundtable upgrade TAG" once. FILE may be - for stdin.`,
		Example: "roundtable node stage antelope-spring_1.2.2_amd64.deb",
	}, func(cmd *cobra.Command, args []string, con *console) error {
		open, err := prepareInput(con, homeOf(cmd), args[0])
		if err != nil {
			return exit.Usagef("give the path of a package that is on this host", "%s: %v", args[0], err)
		}
		c, err := loadConfigAsOwner(homeOf(cmd))
		if err != nil {
			return err
		}
		if !c.HasNode() {
			return exit.New(exit.Failed, c.Manager.ID+" is a witness: it has no node", "run this on the other hosts")
		}
		file, err := open()
		if err != nil {
			return err
		}
		defer file.Close()
		staged, err := update.StageFile(cmd.Context(), c, file, args[0], tag)
		if errors.Is(err, versions.ErrArchive) {
			message, _ := hint.Split(err)
			return exit.New(exit.Failed, args[0]+": "+message, "give a complete .deb, tar archive or binary of nodeos")
		}
		if err != nil {
			return err
		}
		if staged.Unchecked {
			return exit.New(exit.Failed, "the home already has a version "+staged.Tag+" that was not made from this file",
				"nothing was changed; use that one, or choose another name with --tag "+staged.Tag+"+NAME")
		}
		return con.showValue(staged, func(w *term.Printer) {
			w.Line("%s is staged on %s; the file's SHA-256 is %s", staged.Tag, c.Manager.ID, staged.SHA256)
			w.Line("once every host has it: roundtable upgrade %s --wait%s", staged.Tag, instance.Flag(c.Manager.Home))
		})
	})
	cmd.Flags().StringVar(&tag, "tag", "", "the version's `TAG`, such as v1.2.2+mine (default: what its nodeos reports)")
	return cmd
}
