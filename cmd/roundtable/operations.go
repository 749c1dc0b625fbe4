package main

import (
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
)

func operationsCommand() *cobra.Command {
	follow := false
	show := func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if follow {
			return followOperation(cmd, args, con, cl)
		}
		if len(args) == 1 {
			return get(cmd.Context(), con, bind(cl.Operation, args[0]), view.Operation)
		}
		return getList(cmd.Context(), con, operationList, cl.Operations, inFull(view.Operations))
	}
	withFollow := func(cmd *cobra.Command) *cobra.Command {
		cmd.Flags().BoolVarP(&follow, "follow", "f", false, "show progress until the operation ends")
		return cmd
	}
	cmd := withFollow(remote(&cobra.Command{
		Use: "operations [ID]", Aliases: []string{"operation"}, Short: "List operations, or show one with its steps",
		Args: cobra.MaximumNArgs(1),
		Long: `Lists running and recent operations, or shows the steps of one.

--follow tracks the named or running operation until it ends, and the exit code reports the outcome.
After a configuration change, --follow waits for the rollout to start, and fails unless the change
reaches every node. Ctrl-C does not cancel the operation.`,
		Example:           "roundtable operations\nroundtable operations 70\nroundtable operations 70 --follow",
		ValidArgsFunction: firstArg(completeOperations),
	}, show))
	cmd.AddCommand(
		remote(&cobra.Command{
			Use: "list", Aliases: []string{"ls"}, Short: "List running and recent operations", Args: cobra.NoArgs,
			Example: "roundtable operations list",
		}, show),
		withFollow(remote(&cobra.Command{
			Use: "show ID", Short: "Show an operation's steps", Args: cobra.ExactArgs(1),
			Example: "roundtable operations show 70", ValidArgsFunction: firstArg(completeOperations),
		}, show)),
		cancelCommand())
	return cmd
}

func followOperation(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
	w, ctx, stop := newWaiter(cmd, con, cl)
	defer stop()
	if len(args) == 1 {
		o, err := cl.Operation(ctx, args[0])
		if err != nil {
			return err
		}
		return w.operation(ctx, o.ID)
	}
	var raw []byte
	list, err := cl.Operations(ctx, client.RawBody(&raw))
	if err != nil {
		return err
	}
	var running []string
	others := false
	for _, o := range list {
		if o.Outcome == fsm.Running && o.Parent == "" {
			running = append(running, o.ID)
			others = others || o.Kind != fsm.KindRollout
		}
	}
	if !others {
		if followed, err := followRollout(ctx, w, list); followed {
			return err
		}
	}
	switch len(running) {
	case 0:
		return con.show(raw, func(w *term.Printer) { w.Line("no operation is running") })
	case 1:
		return w.operation(ctx, running[0])
	}
	return exit.Usagef("specify one of them", "several operations are running: %s", strings.Join(running, ", "))
}

func cancelCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "cancel ID", Short: "Cancel a running operation, if still possible", Args: cobra.ExactArgs(1),
		Long: `Cancels a running operation.

A handoff can be canceled until production starts to move. After that, it ends within seconds
anyway.

Any other operation ends immediately if no node is stopped. Otherwise the member gets 30 seconds to
bring its node back, and then keeps trying on its own. A restore puts the previous data back. Members
that are already done stay as they are, and the operation's result lists them.

A hard fork cannot be canceled from 20 blocks before the fork until a node has switched.`,
		Example:           "roundtable operations cancel 70",
		ValidArgsFunction: firstArg(completeOperations),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return change(cmd.Context(), con, bind(cl.CancelOperation, args[0]), view.Canceled)
	})
}
