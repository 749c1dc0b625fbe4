package main

import (
	"time"

	"github.com/spf13/cobra"
)

// rollTime is how long --wait waits for a rolling operation by default.
const rollTime = 2 * time.Hour

// patience are the flags that all rolling operations have.
type patience struct{ limit, queue string }

func (p *patience) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.limit, "limit", "", "time limit per member, from stop to healthy, up to 1h (default: upgrade.step_timeout)")
	cmd.Flags().StringVar(&p.queue, "queue", "", "maximum wait for a conflicting operation (default: fail immediately)")
}

// body is what of it goes into a request.
func (p *patience) body() (map[string]any, error) {
	body := map[string]any{}
	if err := spans(body, map[string]string{"limit": p.limit, "queue": p.queue}); err != nil {
		return nil, err
	}
	return body, nil
}

func (a *app) restartCommand() *cobra.Command {
	var wait patience
	member, rolling := "", false
	cmd := a.waitsUpTo(a.asks(&cobra.Command{
		Use: "restart [MEMBER]", Short: "Restart one node, or all in turn, without missing a slot", Args: cobra.MaximumNArgs(1),
		Long: `Restarts nodeos; the managers keep running. --rolling restarts all nodes, waiting for each to be
healthy: standbys first, then the holder after a handoff. It stops at the first failure. Needs the
operate role. Prints the operation's id and returns; --wait waits for it to finish.`,
		Example:           "roundtable restart --rolling --wait\nroundtable restart --member m2 --wait",
		ValidArgsFunction: a.completeMembers,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				if member != "" && member != args[0] {
					return usagef("name it once: roundtable restart "+member, "two members are named: %q and --member %q", args[0], member)
				}
				member = args[0]
			}
			if (member != "") == rolling {
				return usagef("roundtable restart --member ID restarts one node, roundtable restart --rolling all", "one member or --rolling must be given")
			}
			body, err := wait.body()
			if err != nil {
				return err
			}
			if rolling {
				body["rolling"] = true
			} else {
				body["member"] = member
			}
			return a.begin(cmd, "/cluster/restart", body)
		},
	}), rollTime)
	cmd.Flags().StringVar(&member, "member", "", "member `ID` to restart")
	cmd.Flags().BoolVar(&rolling, "rolling", false, "restart all nodes in turn")
	neverAsks(cmd)
	wait.flags(cmd)
	_ = cmd.RegisterFlagCompletionFunc("member", a.completeMember) // fails only without the flag
	return cmd
}

func (a *app) rolloutCommand() *cobra.Command {
	var wait patience
	cmd := a.waitsUpTo(a.asks(&cobra.Command{
		Use: "rollout", Short: "Apply configuration changes node by node", Args: cobra.NoArgs,
		Long: `Restarts the nodes with a changed configuration (the template, the cluster's overlay, see config
set, or the node's settings in config.toml), one after another as restart --rolling does. Members do
it automatically unless upgrade.rollout is "manual". If a node does not come back with its new
configuration, that is rolled back and reaches no other member; this command tries it again. Needs
the operate role.`,
		Example: "roundtable rollout --wait",
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := wait.body()
			if err != nil {
				return err
			}
			return a.begin(cmd, "/cluster/rollout", body)
		},
	}), rollTime)
	wait.flags(cmd)
	return cmd
}
