package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

func jobCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "job", Aliases: []string{"jobs"}, Args: onlyArgs(),
		Short: "Manage jobs: actions, commands and workers that run on one member",
		Long: `A job sends an action to the chain, runs a command, or hands work to a remote worker. Each run of a
job happens once in the whole cluster, and moves to another member if the member that executes it
fails.

Define a job in a TOML file. Then either copy the file to jobs.d on the members, or add it with
"roundtable job add".

To schedule backups, see "roundtable plan".`,
		Example: "roundtable job add claim.toml\nroundtable job list",
		RunE:    showHelp,
	}
	cmd.AddCommand(jobListCommand(), jobShowCommand(), jobAddCommand(), jobToggleCommand(false), jobToggleCommand(true),
		jobRunCommand(), jobRedoCommand(), jobSettleCommand(), jobLogsCommand(), jobItemsCommand(), jobWorkersCommand(),
		jobRemoveCommand())
	return cmd
}

func jobListCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List jobs with their last results, and job files that were refused",
		Args: cobra.NoArgs, Example: "roundtable job list",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Jobs, view.Jobs)
	})
}

func jobShowCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "show NAME", Short: "Show a job's settings, progress and last results", Args: cobra.ExactArgs(1),
		Example: "roundtable job show claim", ValidArgsFunction: firstArg(completeJobs),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return getList(cmd.Context(), con, runList, bind(cl.Job, args[0]), inFull(view.Job))
	})
}

func jobToggleCommand(disable bool) *cobra.Command {
	c := &cobra.Command{
		Use: "enable NAME", Short: "Enable a job", Args: cobra.ExactArgs(1), Example: "roundtable job enable claim",
		ValidArgsFunction: firstArg(completeJobs),
		Long: `Enables a job. Runs that were due while the job was disabled are skipped, but a job with a block
range continues at its cursor. Needs the operate role.`,
	}
	if disable {
		c.Use = "disable NAME"
		c.Short = "Disable a job"
		c.Example = "roundtable job disable claim"
		c.Long = "Disables a job, so that it does not run until it is enabled again. Running attempts continue. Needs the " +
			"operate role."
	}
	return remote(c, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		send := bind2(cl.UpdateJob, args[0], wire.JobPatch{Disabled: &disable})
		return changeJob(cmd.Context(), con, send, func(w *term.Printer, v wire.JobSet) {
			switch {
			case !v.Job.Disabled:
				w.Line("job %s is enabled; next run: %s", v.Job.ID, view.JobNext(v.Job, con.now()))
			case v.Job.Firing != nil:
				w.Line("job %s is disabled; its current run has not ended yet", v.Job.ID)
			default:
				w.Line("job %s is disabled", v.Job.ID)
			}
		})
	})
}

func jobLogsCommand() *cobra.Command {
	var filter client.JobLogFilter
	cmd := remote(&cobra.Command{
		Use: "logs NAME", Aliases: []string{"log"}, Short: "Show the output of a job's last attempt",
		Args: cobra.ExactArgs(1), ValidArgsFunction: firstArg(completeJobs),
		Long: `Shows the output of a job's last attempt. The output is kept on the member that ran the attempt, so
that member must be up. The command prints the output to stdout, and its own notes to stderr. A
remote worker keeps its own output. Needs the operate role.`,
		Example: "roundtable job logs oracle\nroundtable job logs oracle --firing 41",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		var raw []byte
		logs, err := cl.JobLogs(cmd.Context(), args[0], filter, client.RawBody(&raw))
		if err != nil {
			return err
		}
		if err := con.show(raw, func(w *term.Printer) { view.JobLogs(w, con.err, logs) }); err != nil {
			return err
		}
		return view.JobLogsFailure(args[0], logs)
	})
	cmd.Flags().StringVar(&filter.Member, "member", "", "ask only the member with this `ID`")
	cmd.Flags().Uint64Var(&filter.Firing, "firing", 0, "show the last attempt of run `N`, as numbered by job show")
	cmd.Flags().Uint64Var(&filter.Attempt, "attempt", 0, "show the attempt with this `ID`")
	completeFlag(cmd, "member", completeMembers)
	return cmd
}

func jobItemsCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "items NAME", Short: "List what a job has produced, and when it expires", Args: cobra.ExactArgs(1),
		Example: "roundtable job items snapshots", ValidArgsFunction: firstArg(completeJobs),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, bind(cl.JobItems, args[0]), view.JobItems)
	})
}

func jobWorkersCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "workers", Short: "List the remote workers that have asked for work", Args: cobra.NoArgs,
		Example: "roundtable job workers",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		return get(cmd.Context(), con, cl.Workers, view.Workers)
	})
}

func jobRemoveCommand() *cobra.Command {
	force := false
	cmd := withYes(remote(&cobra.Command{
		Use: "remove NAME", Aliases: []string{"rm"}, Short: "Remove a job with its cursor and results",
		Args: cobra.ExactArgs(1), ValidArgsFunction: firstArg(completeJobs),
		Long: `Removes a job with its cursor and results, and ends its running attempts. If the job comes from a
file, first delete that file from jobs.d on every member. Needs the admin role.`,
		Example: "roundtable job remove claim",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if err := con.confirm("remove a job", func() (string, error) {
			j, err := cl.Job(cmd.Context(), args[0])
			return fmt.Sprintf("Remove job %s (%s) with its cursor and results?", j.ID, view.JobSummary(j)), err
		}); err != nil {
			return err
		}
		send := bind2(cl.RemoveJob, args[0], force)
		return changeJob(cmd.Context(), con, send, func(w *term.Printer, v wire.Removed) {
			w.Line("job %s was removed", v.ID)
		})
	}))
	cmd.Flags().BoolVar(&force, "force", false,
		"also forget the job's items (without deleting them) and any transaction that may still take effect")
	return cmd
}

// changeJob is like change, but after a timeout or cancellation it suggests "job list".
func changeJob[T any](ctx context.Context, con *console, send request[T], render func(*term.Printer, T)) error {
	return explainUnconfirmed(get(ctx, con, send, render), "roundtable job list")
}
