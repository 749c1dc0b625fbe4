package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/drill"
	"roundtable/node"
	"roundtable/node/trial"
)

func sandboxCommand() *cobra.Command {
	var o drill.Options
	var demo bool
	var idle, length time.Duration
	c := &cobra.Command{
		Use:   "sandbox",
		Short: "Run a whole cluster on this machine, loopback only",
		Long: `Runs a cluster of managers and nodes on loopback. By default, one producer owns every slot, which is
the worst case for a handoff. The sandbox stops on Ctrl-C or after --for.

--demo runs two handoffs, kills the holder's manager and node with SIGKILL, checks the nodes'
ledgers and exits. The exit code is 0 only if no slot was signed twice, the handoffs missed no slot,
and the kill cost at most 2 slots (7 with --fixed-lease).

` + stallHelp,
		Args:    cobra.NoArgs,
		Example: "roundtable sandbox --for 1m\nroundtable sandbox --demo\nroundtable sandbox --readers 1",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := interruptible(cmd)
			defer stop()
			if o.Nodeos != "" { // other problems with the program surface when it starts
				warnings, err := trial.CheckProgram(ctx, node.Program{Path: o.Nodeos})
				if errors.Is(err, trial.ErrGateUnsupported) {
					return exit.New(exit.Failed, err.Error(), "choose another binary with --nodeos")
				}
				for _, warning := range warnings {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s: %s\n", o.Nodeos, warning)
				}
			}
			keep := o.Dir != ""
			o.Versions = true
			s, err := drill.NewSandbox(o)
			if err != nil {
				return err
			}
			switch {
			case demo:
				err = markNotJudged(s.Demo(ctx, cmd.OutOrStdout()))
			case idle > 0:
				err = s.MeasureIdle(ctx, cmd.OutOrStdout(), idle)
			default:
				err = s.Show(ctx, cmd.OutOrStdout(), length, func(ctx context.Context, servers []string) (string, error) {
					return serveDashboard(ctx, machineOf(cmd), servers...)
				})
			}
			if !keep && (err == nil || errors.Is(err, context.Canceled)) {
				return errors.Join(err, os.RemoveAll(s.Dir))
			}
			fmt.Fprintf(cmd.OutOrStdout(), "logs and ledgers are left in %s\n", s.Dir)
			return err
		},
	}
	sandboxFlags(c, &o)
	c.Flags().IntVar(&o.Readers, "readers", 0, "number of additional members that serve blocks as files and over gRPC")
	c.Flags().BoolVar(&demo, "demo", false, "demonstrate handoffs and a failover, then exit")
	durationVar(c.Flags(), &idle, "bench-idle", 0, "measure an idle manager's resource use for this long, then exit")
	durationVar(c.Flags(), &length, "for", 0, "how long to run (default: until Ctrl-C)")
	return c
}
