package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/term"
	"roundtable/cmd/roundtable/internal/view"
	"roundtable/fsm"
)

func planCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "plan", Aliases: []string{"plans"}, Short: "Manage scheduled backups, verifications, sweeps and handoffs",
		Args: onlyArgs(),
		Long: `A plan runs at an interval, by a cron expression (UTC), or every so many blocks. It runs once in the
whole cluster, whichever member leads or restarts meanwhile. A handoff that is planned with
roundtable handoff --at is in the list as well, and is removed here; it runs once.`,
		Example: "roundtable plan add nightly --every 1d --keep 30d\nroundtable plan list",
		RunE:    showHelp,
	}
	cmd.AddCommand(planListCommand(), planShowCommand(), planAddCommand(), planRemoveCommand(), planToggleCommand(false),
		planToggleCommand(true), planRunCommand())
	return cmd
}

func planListCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List plans with action, schedule and last result", Args: cobra.NoArgs,
		Example: "roundtable plan list",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Plans, view.Plans)
	})
}

func planShowCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "show ID", Short: "Show a plan's settings and recent runs", Args: cobra.ExactArgs(1),
		Example: "roundtable plan show nightly", ValidArgsFunction: firstArg(completePlans),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, bind(cl.Plan, args[0]), view.Plan)
	})
}

func planAddCommand() *cobra.Command {
	var p wire.PlanRequest
	cmd := remote(&cobra.Command{
		Use: "add ID", Aliases: []string{"put"}, Short: "Add or change a plan", Args: cobra.ExactArgs(1),
		Long: `Adds a plan, or replaces the one with this id, which keeps its record. Needs the operate role.

backup makes one (--kind); verify reads the newest one that was not verified, with --trial by
starting a node on it; sweep removes failed and expired ones, which managers also do automatically.
Each backup of the data stops a node, so these are at least 10 minutes, or 1200 blocks, apart.`,
		Example: "roundtable plan add nightly --every 1d --keep 30d --jitter 20m --tries 2\n" +
			"roundtable plan add snapshots --kind snapshot --every 6h --missed skip\n" +
			"roundtable plan add proof --action verify --trial --every 7d",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		p.ID = args[0]
		if err := checkPlan(&p); err != nil {
			return err
		}
		return change(cmd.Context(), con, bind(cl.CreatePlan, p), func(w *term.Printer, v wire.PlanSet) {
			due := fmt.Sprint(view.PlanDue(v.Plan, con.now()))
			if v.Plan.Disabled {
				due = "never: it is disabled"
			}
			w.Line("plan %s: %s; next %s", v.Plan.ID, view.PlanSummary(v.Plan), due)
		})
	})
	f := cmd.Flags()
	f.StringVar(&p.Action, "action", fsm.KindBackup, "backup, verify or sweep")
	f.StringVar(&p.Kind, "kind", "", "backup kind: data (default) or snapshot")
	addRepository(cmd, &p.Repository)
	addDuration(cmd, &p.Every, "every", "interval, such as 6h or 7d")
	f.StringVar(&p.Cron, "cron", "", "UTC schedule (minute, hour, day, month, weekday), such as \"30 3 * * *\"")
	f.Uint32Var(&p.Blocks, "blocks", 0, "run every `N` blocks")
	addDuration(cmd, &p.Keep, "keep", "backup retention, such as 30d (default: the repository's)")
	addDuration(cmd, &p.Jitter, "jitter", "maximum random start delay")
	addDuration(cmd, &p.Blackout, "blackout", "do not start this close to your producer's windows, if the schedule allows; up to 1h")
	f.StringVar(&p.Missed, "missed", wire.SkipLate, "missed runs: skip, or \"catch up\" once")
	addDuration(cmd, &p.Late, "late", "delay before a run counts as missed (default: until the next is due)")
	f.IntVar(&p.Tries, "tries", 0, "retries after a failure, preferring another member")
	addDuration(cmd, &p.Limit, "limit", "time limit per step, up to 7d (default: backup.step_limit at run time)")
	f.StringVar(&p.Member, "member", "", "member `ID` to run on (default: any fit member)")
	f.BoolVar(&p.Trial, "trial", false, "for verify: restore to a scratch directory and start a node there")
	f.BoolVar(&p.Unknown, "unknown", false, "for sweep: also remove backups unknown to the cluster; needs the admin role")
	f.BoolVar(&p.Disabled, "disabled", false, "add the plan disabled")
	completeFlag(cmd, "member", completeMembers)
	completeFlag(cmd, "action", oneOf(fsm.KindBackup, fsm.KindVerify, fsm.KindSweep))
	completeFlag(cmd, "kind", oneOf(fsm.CopiesData, fsm.CopiesSnapshot))
	completeFlag(cmd, "missed", oneOf(wire.SkipLate, wire.CatchUp))
	return cmd
}

func planRemoveCommand() *cobra.Command {
	return withYes(remote(&cobra.Command{
		Use: "rm ID", Aliases: []string{"remove"}, Short: "Remove a plan, keeping its backups", Args: cobra.ExactArgs(1),
		Example: "roundtable plan rm nightly", ValidArgsFunction: firstArg(completePlans),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if err := con.confirm("remove a plan", func() (string, error) {
			p, err := cl.Plan(cmd.Context(), args[0])
			return fmt.Sprintf("Remove plan %s: %s?", p.ID, view.PlanSummary(p)), err
		}); err != nil {
			return err
		}
		return change(cmd.Context(), con, bind(cl.DeletePlan, args[0]), func(w *term.Printer, v wire.Removed) {
			w.Line("plan %s is removed", v.ID)
		})
	}))
}

func planToggleCommand(disable bool) *cobra.Command {
	c := &cobra.Command{
		Use: "enable ID", Short: "Enable a plan", Args: cobra.ExactArgs(1), Example: "roundtable plan enable nightly",
		ValidArgsFunction: firstArg(completePlans),
		Long:              `The plan is scheduled like a new one; missed runs are skipped. Needs the operate role.`,
	}
	if disable {
		c.Use, c.Short, c.Example = "disable ID", "Disable a plan", "roundtable plan disable nightly"
		c.Long = "The plan does not run until it is enabled again. Operations it already started continue. Needs the operate role."
	}
	return remote(c, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return change(cmd.Context(), con, bind2(cl.UpdatePlan, args[0], wire.PlanPatch{Disabled: &disable}),
			func(w *term.Printer, v wire.PlanSet) {
				if v.Plan.Disabled {
					w.Line("plan %s is disabled", v.Plan.ID)
					return
				}
				w.Line("plan %s is enabled; next %s", v.Plan.ID, view.PlanDue(v.Plan, con.now()))
			})
	})
}

func planRunCommand() *cobra.Command {
	return withWait(remote(&cobra.Command{
		Use: "run ID", Short: "Run a plan now", Args: cobra.ExactArgs(1), Example: "roundtable plan run nightly --wait",
		ValidArgsFunction: firstArg(completePlans),
		Long: `Runs a plan now, even if it is disabled. Its schedule does not change. Needs the operate role.
Prints the operation's id and returns; --wait waits for it to finish.`,
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return start(cmd, con, cl, bind(cl.RunPlan, args[0]))
	}), backupWait)
}

// checkPlan validates a plan's schedule and fills in the default kind of backup.
func checkPlan(p *wire.PlanRequest) error {
	schedules := 0
	for _, given := range []bool{p.Every != "", p.Cron != "", p.Blocks != 0} {
		if given {
			schedules++
		}
	}
	if schedules != 1 {
		return exit.Usagef(`such as --every 24h, --cron "30 3 * * *", or --blocks 172800`,
			"one of --every, --cron and --blocks must be given")
	}
	if p.Action != fsm.KindBackup {
		return nil
	}
	p.Kind = cmp.Or(p.Kind, fsm.CopiesData)
	return checkBackupKind(p.Kind)
}
