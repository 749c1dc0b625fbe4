package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
)

func jobSettleCommand() *cobra.Command {
	var done, notDone bool
	cmd := withYes(remote(&cobra.Command{
		Use: "settle NAME --done|--not-done", Short: "Say whether an action with an unknown outcome has taken effect",
		Args: cobra.ExactArgs(1), ValidArgsFunction: firstArg(completeJobs),
		Long: `Settles a run that is held because the cluster cannot tell whether its action has taken effect:
after a recovery, in a new cluster with older job files, or if no node has the blocks.
"roundtable job show" gives the time and block range and, if it is known, the transaction. Look
for the action in that whole range first, for example in a block explorer.
With --done, the run is recorded as done, and nothing is sent. With --not-done, the action is
signed and sent again, so a wrong answer makes it take effect twice. Needs the operate role.`,
		Example: "roundtable job settle pay --done\nroundtable job settle pay --not-done",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if done == notDone {
			return exit.Usagef("look for its transaction on the chain first", "give either --done or --not-done")
		}
		job, err := cl.Job(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		f := job.Firing
		if f == nil || (f.Doubt == "" && f.Transaction == "") {
			return exit.New(exit.Failed, "no run of "+job.ID+" has an unknown outcome", "see: roundtable job show "+job.ID)
		}
		answer := "done: nothing is sent"
		if notDone {
			answer = "not done: its action is sent again"
		}
		if err := con.confirm("settle a run", func() (string, error) {
			times, _ := view.SpanOfDoubt(f.Span)
			return fmt.Sprintf("Its action may have taken effect %s.\nSettle run %d of %s as %s?",
				times, f.Number, job.ID, answer), nil
		}); err != nil {
			return err
		}
		send := bind2(cl.SettleJob, job.ID, wire.SettleRequest{Firing: f.Number, Done: &done})
		return changeJob(cmd.Context(), con, send, func(w *term.Printer, _ wire.JobSet) {
			w.Line("run %d of %s is settled as %s", f.Number, job.ID, answer)
		})
	}))
	cmd.Flags().BoolVar(&done, "done", false, "the action has taken effect")
	cmd.Flags().BoolVar(&notDone, "not-done", false, "it has not; send it again")
	return cmd
}
