package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/drill"
	"roundtable/node/trial"
)

func drillSoakCommand() *cobra.Command {
	var p drill.SoakPlan
	var file string
	c := &cobra.Command{
		Use:   "soak",
		Short: "Compare the default and the fixed lease on a busy machine",
		Long: `Runs two clusters side by side, one with the default lease and one with the fixed lease, while
transactions and jobs run and every core is kept busy. For each cluster, it reports the slots missed
and signed twice, the failovers and the elections. It also reports the machine's CPU use. After
Ctrl-C, it reports the results so far.

The exit code is 0 if the soak ran to its end, no slot was signed twice and jobs were completed. It
is 1 otherwise, and 2 for a usage error. Missed slots and failovers do not affect the exit code.`,
		Args: cobra.NoArgs, Example: "roundtable drill soak --for 1h",
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if p.Length < 10*time.Second || p.Every < time.Second {
				return exit.Usagef("at least --for 10s and --every 1s", "--for %s or --every %s is too short", p.Length, p.Every)
			}
			if err := checkReportFile("--json", file, p.Sandbox.Dir); err != nil {
				return err
			}
			ctx, stop := interruptible(cmd)
			defer stop()
			keep := p.Sandbox.Dir != ""
			if !keep {
				if p.Sandbox.Dir, err = os.MkdirTemp(trial.ChoosePlace(trial.Places("")...), "roundtable-"); err != nil {
					return err
				}
			}
			p.Progress = cmd.ErrOrStderr()
			reports, err := drill.Soak(ctx, p)
			if len(reports) > 0 {
				drill.WriteTable(cmd.OutOrStdout(), reports)
				err = errors.Join(err, writeReport(file, func(w io.Writer) error { return drill.WriteJSON(w, reports) }))
			}
			err = drillError(reports, err)
			eventful := func(r drill.Report) bool { return r.Missed.Total+r.FalseFailovers > 0 }
			if !keep && err == nil && !slices.ContainsFunc(reports, eventful) {
				return os.RemoveAll(p.Sandbox.Dir)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "logs and ledgers are left in %s\n", soakFolders(p.Sandbox.Dir, reports))
			return err
		},
	}
	f := c.Flags()
	durationVar(f, &p.Length, "for", 10*time.Minute, "how long to run")
	durationVar(f, &p.Every, "every", time.Minute, "time between progress lines")
	f.StringVar(&file, "json", "", "write a JSON report to this file")
	clusterFlags(c, &p.Sandbox)
	return c
}

// soakFolders names the clusters' folders, since the parent folder may also hold those of an earlier soak.
func soakFolders(parent string, reports []drill.Report) string {
	if len(reports) == 0 {
		return parent
	}
	var dirs []string
	for _, r := range reports {
		dirs = append(dirs, r.Dir)
	}
	return strings.Join(dirs, " and ")
}
