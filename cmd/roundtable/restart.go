package main

import (
	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

func addRollingFlags(cmd *cobra.Command, limit, queue *string) {
	addDurationFlag(cmd, limit, "limit",
		"time limit for each node to stop and become healthy again, up to 1h (default: upgrade.step_timeout)")
	addQueueFlag(cmd, queue)
}

func restartCommand() *cobra.Command {
	var req wire.RestartRequest
	cmd := withWait(remote(&cobra.Command{
		Use: "restart [MEMBER]", Short: "Restart one node, or all in turn, without missing a slot", Args: cobra.MaximumNArgs(1),
		Long: `Restarts nodeos; the managers keep running. --rolling restarts all nodes in turn, and waits for each
to become healthy: first the standbys, then the holder after a handoff. A rolling restart stops at
the first failure. If a package has replaced nodeos, the last node waits until the new program has
proved itself, as in an upgrade.

Needs the operate role. Prints the operation's ID and returns; --wait waits for the operation to
finish.`,
		Example:           "roundtable restart --rolling --wait\nroundtable restart --member m2 --wait",
		ValidArgsFunction: firstArg(completeMembers),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		var err error
		if req.Member, err = memberArg(cmd, args, "member"); err != nil {
			return err
		}
		if (req.Member != "") == req.Rolling {
			return exit.Usagef("roundtable restart --member ID restarts one node; --rolling restarts all of them",
				"specify either one member or --rolling")
		}
		return start(cmd, con, cl, bindWithDowntime(con, cl.Restart, &req, &req.AcceptDowntime))
	}), rollingWaitTimeout)
	cmd.Flags().String("member", "", "`ID` of the member whose node to restart")
	cmd.Flags().BoolVar(&req.Rolling, "rolling", false, "restart all nodes in turn")
	addRollingFlags(withDowntimeYes(cmd), &req.Limit, &req.Queue)
	completeFlag(cmd, "member", completeMembers)
	return cmd
}

func rolloutCommand() *cobra.Command {
	var req wire.RolloutRequest
	cmd := withWait(remote(&cobra.Command{
		Use: "rollout", Short: "Apply configuration changes node by node", Args: cobra.NoArgs,
		Long: `Restarts the nodes whose configuration has changed, one after another, as "roundtable restart
--rolling" does. A node's configuration comes from its template, its settings in config.toml, and
the cluster's overlay (see "roundtable config set"). Rollouts start automatically unless
upgrade.rollout is "manual".

If a node does not come back with its new configuration, the change is rolled back and reaches no
other member. Run this command to try it again. Needs the operate role.`,
		Example: "roundtable rollout --wait",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return start(cmd, con, cl, bindWithDowntime(con, cl.Rollout, &req, &req.AcceptDowntime))
	}), rollingWaitTimeout)
	addRollingFlags(withDowntimeYes(cmd), &req.Limit, &req.Queue)
	return cmd
}
