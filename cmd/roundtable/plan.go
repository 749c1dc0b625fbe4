package main

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/fsm"
)

func (a *app) planCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "plan", Aliases: []string{"plans"}, Short: "Manage scheduled backups, verifications, sweeps and handoffs", Args: only(),
		Long: `A plan runs at an interval, by a cron expression (UTC), or every so many blocks. It runs once in the
whole cluster, whichever member leads or restarts meanwhile. A handoff that is planned with
roundtable handoff --at is in the list as well, and is removed here; it runs once.`,
		Example: "roundtable plan add nightly --every 1d --keep 30d\nroundtable plan list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.planListCommand(), a.planShowCommand(), a.planAddCommand(), a.planRemoveCommand(), a.planSwitchCommand(false), a.planSwitchCommand(true), a.planRunCommand())
	return cmd
}

func (a *app) planListCommand() *cobra.Command {
	return a.asks(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List plans with action, schedule and last result", Args: cobra.NoArgs, Example: "roundtable plan list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var list []api.Plan
			return a.get(cmd.Context(), "/cluster/plans", &list, func(w *printer) {
				if len(list) == 0 {
					w.line("no plans")
					return
				}
				rows := [][]any{}
				for _, p := range list {
					rows = append(rows, []any{p.ID, planAim(p), planTimes(p), a.planDue(p), since(p.Fired, a.now()), planOutcome(p), p.Count, p.Skipped})
				}
				w.table([]string{"plan", "what", "when", "next", "last", "outcome", "fired", "skipped"}, rows)
				for _, p := range list {
					if p.Waits != "" {
						w.para("", p.ID+" waits: ", p.Waits)
					}
				}
			})
		},
	})
}

// planAim describes what a plan does.
func planAim(p api.Plan) string {
	if p.Action == fsm.KindHandoff {
		return "handoff to " + firstOf(p.To, "the best standby") + ", " + p.When
	}
	text := p.Action
	if p.Kind != "" {
		text += " of " + p.Kind
	}
	text += " in " + p.Repository
	if p.Member != "" {
		text += " by " + p.Member
	}
	if p.Trial {
		text += ", with a node"
	}
	if p.Unknown {
		text += ", the unknown too"
	}
	return text
}

// planTimes describes when a plan runs.
func planTimes(p api.Plan) string {
	switch {
	case p.Every != "":
		return "every " + p.Every
	case p.Cron != "":
		return "cron " + p.Cron
	case p.Action == fsm.KindHandoff:
		return "once"
	}
	return "every " + count(int(p.Blocks), "block")
}

func (a *app) planDue(p api.Plan) any {
	switch {
	case p.Disabled:
		return yellow("disabled")
	case p.DueBlock != 0:
		return fmt.Sprintf("at block %d", p.DueBlock)
	}
	return since(p.Due, a.now())
}

func planOutcome(p api.Plan) any {
	if p.Outcome == "" {
		return "-"
	}
	return outcomeInk(p.Outcome)
}

func (a *app) planShowCommand() *cobra.Command {
	return a.asks(&cobra.Command{
		Use: "show ID", Short: "Show a plan's settings and recent runs", Args: cobra.ExactArgs(1), Example: "roundtable plan show nightly", ValidArgsFunction: a.completePlans,
		RunE: func(cmd *cobra.Command, args []string) error {
			var p api.Plan
			return a.get(cmd.Context(), planPath(args[0]), &p, func(w *printer) { a.printPlan(w, p) })
		},
	})
}

func (a *app) printPlan(w *printer, p api.Plan) {
	w.line("%s: %s, %s", p.ID, planAim(p), planTimes(p))
	line := func(name, value string) {
		if value != "" {
			w.para("", fmt.Sprintf("  %-12s", name), value)
		}
	}
	w.line("  %-12s%s", "next", a.planDue(p))
	if p.Action == fsm.KindHandoff {
		line("at", moment(p.Due))
		line("made by", p.Actor)
		return
	}
	line("waits", p.Waits)
	line("keep", p.Keep)
	line("limit", p.Limit)
	line("jitter", p.Jitter)
	line("blackout", p.Blackout)
	line("missed", p.Missed)
	line("late", p.Late)
	line("tries", fmt.Sprint(p.Tries))
	line("fired", count(int(p.Count), "time"))
	if p.Operation != "" {
		last := moment(p.Fired) + ", operation " + p.Operation
		if p.Outcome != "" {
			last += ", " + string(p.Outcome)
		}
		if p.Reason != "" {
			last += ": " + p.Reason
		}
		if p.Try > 0 {
			last += fmt.Sprintf(" (try %d of %d)", p.Try, p.Tries)
		}
		line("last", last)
	}
	if p.Skipped > 0 {
		line("skipped", count(int(p.Skipped), "time")+": "+dash(p.Why))
	}
	line("made by", p.Actor)
}

func planPath(id string) string { return "/cluster/plans/" + url.PathEscape(id) }

// planFlags are a plan's settings.
type planFlags struct {
	kind, action, every, cron                                         string
	blocks                                                            uint32
	keep, jitter, blackout, missed, late, limit, member, repositories string
	tries                                                             int
	trial, unknown, disabled                                          bool
}

func (a *app) planAddCommand() *cobra.Command {
	var p planFlags
	cmd := a.asks(&cobra.Command{
		Use: "add ID", Aliases: []string{"put"}, Short: "Add or change a plan", Args: cobra.ExactArgs(1),
		Long: `Adds a plan, or replaces the one with this id, which keeps its record. Needs the operate role.

backup makes one (--kind); verify reads the newest one that was not verified, with --trial by
starting a node on it; sweep removes failed and expired ones, which managers also do automatically.
Each backup of the data stops a node, so these are at least 10 minutes, or 1200 blocks, apart.`,
		Example: "roundtable plan add nightly --every 1d --keep 30d --jitter 20m --tries 2\nroundtable plan add snapshots --kind snapshot --every 6h --missed skip\n" +
			"roundtable plan add proof --action verify --trial --every 7d",
		RunE: func(cmd *cobra.Command, args []string) error {
			body, err := p.body(args[0])
			if err != nil {
				return err
			}
			var v api.PlanSet
			return a.change(cmd.Context(), http.MethodPost, "/cluster/plans", body, &v, func(w *printer) {
				due := fmt.Sprint(a.planDue(v.Plan))
				if v.Plan.Disabled {
					due = "never: it is disabled"
				}
				w.line("plan %s: %s, %s; next %s", v.Plan.ID, planAim(v.Plan), planTimes(v.Plan), due)
			})
		},
	})
	f := cmd.Flags()
	f.StringVar(&p.action, "action", fsm.KindBackup, "backup, verify or sweep")
	f.StringVar(&p.kind, "kind", "", "backup kind: data (default) or snapshot")
	f.StringVar(&p.repositories, "repository", "", "repository `NAME` in config.toml (default: backup.repository)")
	f.StringVar(&p.every, "every", "", "interval, such as 6h or 7d")
	f.StringVar(&p.cron, "cron", "", "UTC schedule (minute, hour, day, month, weekday), such as \"30 3 * * *\"")
	f.Uint32Var(&p.blocks, "blocks", 0, "run every `N` blocks")
	f.StringVar(&p.keep, "keep", "", "backup retention, such as 30d (default: the repository's)")
	f.StringVar(&p.jitter, "jitter", "", "maximum random start delay")
	f.StringVar(&p.blackout, "blackout", "", "do not start this close to your producer's windows, if the schedule allows; up to 1h")
	f.StringVar(&p.missed, "missed", api.SkipLate, "missed runs: skip, or \"catch up\" once")
	f.StringVar(&p.late, "late", "", "delay before a run counts as missed (default: until the next is due)")
	f.IntVar(&p.tries, "tries", 0, "retries after a failure, preferring another member")
	f.StringVar(&p.limit, "limit", "", "time limit per step, up to 7d (default: backup.step_limit at run time)")
	f.StringVar(&p.member, "member", "", "member `ID` to run on (default: any fit member)")
	f.BoolVar(&p.trial, "trial", false, "for verify: restore to a scratch directory and start a node there")
	f.BoolVar(&p.unknown, "unknown", false, "for sweep: also remove backups unknown to the cluster; needs the admin role")
	f.BoolVar(&p.disabled, "disabled", false, "add the plan disabled")
	_ = cmd.RegisterFlagCompletionFunc("member", a.completeMember) // fails only without the flag
	_ = cmd.RegisterFlagCompletionFunc("repository", a.completeRepository)
	for flag, values := range map[string][]string{"action": {fsm.KindBackup, fsm.KindVerify, fsm.KindSweep}, "kind": {fsm.CopiesData, fsm.CopiesSnapshot}, "missed": {api.SkipLate, api.CatchUp}} {
		_ = cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	return cmd
}

// body is the request.
func (p planFlags) body(id string) (map[string]any, error) {
	ways := 0
	for _, is := range []bool{p.every != "", p.cron != "", p.blocks != 0} {
		if is {
			ways++
		}
	}
	if ways != 1 {
		return nil, usagef("such as --every 24h, --cron \"30 3 * * *\", or --blocks 172800", "one of --every, --cron and --blocks must be given")
	}
	if p.action == fsm.KindBackup {
		kind, err := backupKind(firstOf(p.kind, fsm.CopiesData))
		if err != nil {
			return nil, err
		}
		p.kind = kind
	}
	body := map[string]any{"id": id, "action": p.action, "missed": p.missed}
	for name, text := range map[string]string{"kind": p.kind, "repository": p.repositories, "cron": p.cron, "member": p.member} {
		if text != "" {
			body[name] = text
		}
	}
	if err := spans(body, map[string]string{"every": p.every, "keep": p.keep, "jitter": p.jitter, "blackout": p.blackout, "late": p.late, "limit": p.limit}); err != nil {
		return nil, err
	}
	for name, yes := range map[string]bool{"trial": p.trial, "unknown": p.unknown, "disabled": p.disabled} {
		if yes {
			body[name] = true
		}
	}
	if p.blocks != 0 {
		body["blocks"] = p.blocks
	}
	if p.tries != 0 {
		body["tries"] = p.tries
	}
	return body, nil
}

func (a *app) planRemoveCommand() *cobra.Command {
	return a.mayAsk(a.asks(&cobra.Command{
		Use: "rm ID", Aliases: []string{"remove"}, Short: "Remove a plan, keeping its backups", Args: cobra.ExactArgs(1), Example: "roundtable plan rm nightly", ValidArgsFunction: a.completePlans,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.confirm("remove a plan", func() (string, error) {
				var p api.Plan
				_, err := a.call(cmd.Context(), http.MethodGet, planPath(args[0]), nil, &p)
				return fmt.Sprintf("Remove plan %s: %s, %s?", p.ID, planAim(p), planTimes(p)), err
			}); err != nil {
				return err
			}
			var v api.Removed
			return a.change(cmd.Context(), http.MethodDelete, planPath(args[0]), nil, &v, func(w *printer) { w.line("plan %s is removed", v.ID) })
		},
	}))
}

func (a *app) planSwitchCommand(disable bool) *cobra.Command {
	c := &cobra.Command{
		Use: "enable ID", Short: "Enable a plan", Args: cobra.ExactArgs(1), Example: "roundtable plan enable nightly", ValidArgsFunction: a.completePlans,
		Long: `The plan is scheduled like a new one; missed runs are skipped. Needs the operate role.`,
	}
	if disable {
		c.Use, c.Short, c.Example = "disable ID", "Disable a plan", "roundtable plan disable nightly"
		c.Long = "The plan does not run until it is enabled again. Operations it already started continue. Needs the operate role."
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var v api.PlanSet
		return a.change(cmd.Context(), http.MethodPatch, planPath(args[0]), map[string]any{"disabled": disable}, &v, func(w *printer) {
			if v.Plan.Disabled {
				w.line("plan %s is disabled", v.Plan.ID)
				return
			}
			w.line("plan %s is enabled; next %s", v.Plan.ID, a.planDue(v.Plan))
		})
	}
	return a.asks(c)
}

func (a *app) planRunCommand() *cobra.Command {
	return a.waitsUpTo(a.asks(&cobra.Command{
		Use: "run ID", Short: "Run a plan now", Args: cobra.ExactArgs(1), Example: "roundtable plan run nightly --wait", ValidArgsFunction: a.completePlans,
		Long: `Runs a plan now, even if it is disabled. Its schedule does not change. Needs the operate role.
Prints the operation's id and returns; --wait waits for it to finish.`,
		RunE: func(cmd *cobra.Command, args []string) error { return a.begin(cmd, planPath(args[0])+"/run", nil) },
	}), backupTime)
}

func (a *app) completePlans(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	var list []api.Plan
	return a.complete(cmd, args, "/cluster/plans", &list, func() (words []string) {
		for _, p := range list {
			words = append(words, cobra.CompletionWithDesc(p.ID, strings.TrimSpace(planAim(p)+", "+planTimes(p))))
		}
		return words
	})
}
