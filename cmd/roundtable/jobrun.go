package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
)

// jobWaitTimeout is the default --timeout. It exceeds an attempt's default timeout.
const jobWaitTimeout = 15 * time.Minute

// maxMissedPolls is how many consecutive polls must fail to find a requested run before it counts as lost. One is not
// enough, because the member that answers may be behind. Tests lower it.
var maxMissedPolls = 30

func jobRunCommand() *cobra.Command {
	return withDefaultWait(remote(&cobra.Command{
		Use: "run NAME", Short: "Run a job now, and wait for its result", Args: cobra.ExactArgs(1),
		ValidArgsFunction: firstArg(completeJobs),
		Long: `Runs a job once, and waits for the result. If a run is already in progress, the new one follows
it. An action is done when its block is irreversible. The exit code is 0 only if the command saw the
run succeed, or find nothing to do. Needs the operate role.`,
		Example: "roundtable job run claim\nroundtable job run claim --no-wait",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return requestRun(cmd, con, cl, args[0], bind2(cl.RunJob, args[0], 0))
	}))
}

func jobRedoCommand() *cobra.Command {
	var blocks wire.RedoRequest
	cmd := withDefaultWait(remote(&cobra.Command{
		Use: "redo NAME", Short: "Reprocess blocks that a job has already finished", Args: cobra.ExactArgs(1),
		ValidArgsFunction: firstArg(completeJobs),
		Long: `Processes the blocks from --from to --to (inclusive) again, and waits for the result. The blocks
must be behind the job's cursor, which does not move. Needs the operate role.`,
		Example: "roundtable job redo index --from 1000 --to 2000",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		switch hint := "for example: --from 1000 --to 2000; the first block is 1"; {
		case blocks.From == 0 || blocks.To == 0:
			return exit.Usagef(hint, "--from and --to must both name a block")
		case blocks.To < blocks.From:
			return exit.Usagef(hint, "--to %d is below --from %d", blocks.To, blocks.From)
		}
		return requestRun(cmd, con, cl, args[0], func(ctx context.Context, opts ...client.Option) (wire.JobRun, error) {
			return cl.RedoJob(ctx, args[0], blocks, 0, opts...)
		})
	}))
	cmd.Flags().Uint32Var(&blocks.From, "from", 0, "first `BLOCK` to process")
	cmd.Flags().Uint32Var(&blocks.To, "to", 0, "last `BLOCK` to process")
	return cmd
}

// withDefaultWait is like withWait, for a command that waits by default. It still accepts --wait, for consistency with
// other commands.
func withDefaultWait(cmd *cobra.Command) *cobra.Command {
	withWait(cmd, jobWaitTimeout).Flag("wait").Hidden = true
	cmd.Flag("timeout").Usage = "how long to wait; the run continues after a timeout"
	cmd.Flags().Bool("no-wait", false, "return once the request is queued")
	return cmd
}

func requestRun(cmd *cobra.Command, con *console, cl *client.Client, id string, send request[wire.JobRun]) error {
	noWait, _ := cmd.Flags().GetBool("no-wait")
	if noWait && shouldWait(cmd) {
		return exit.Usagef("use only one", "--wait and --no-wait cannot be combined")
	}
	w, ctx, stop := newWaiter(cmd, con, cl)
	defer stop()
	show := "roundtable job show " + id
	run, err := send(ctx)
	if err != nil {
		return explainUnconfirmed(err, show)
	}
	if noWait || (cmd.Flags().Changed("wait") && !shouldWait(cmd)) {
		return con.showLine(run, "a run of %s is queued; see its result with: %s", id, show)
	}
	if run.Result == nil {
		if run.Result, err = w.awaitJobRun(ctx, id, run.Request); err != nil {
			return err
		}
	}
	if run.Result.Outcome != fsm.JobDone && run.Result.Outcome != fsm.JobUnneeded {
		return cmp.Or(con.showValue(run, func(*term.Printer) {}), view.JobFailure(id, *run.Result))
	}
	return con.showLine(run, "%s", view.JobEnding(id, *run.Result))
}

// awaitJobRun shows a job's progress until the requested run has finished.
func (w waiter) awaitJobRun(ctx context.Context, id string, request uint64) (result *wire.JobResult, err error) {
	s := &waitTarget{name: "the run of " + id, check: "check with: roundtable job show " + id}
	missedPolls := 0
	err = w.poll(ctx, s, func(ctx context.Context, p *term.Progress) (string, bool, error) {
		job, err := w.cl.Job(ctx, id)
		switch {
		case refusedWith(err, http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden):
			return "", false, fmt.Errorf("the result of the run is not known: %w", err)
		case err != nil:
			return explain(err).Error(), false, nil
		}
		if i := slices.IndexFunc(job.Results, func(r wire.JobResult) bool { return r.Request == request }); i >= 0 {
			result = &job.Results[i]
			return "", true, nil
		}
		missedPolls++
		if hasRequests(job) {
			missedPolls = 0
		}
		switch {
		case missedPolls >= maxMissedPolls && job.Disabled:
			return "", false, exit.New(exit.Failed, id+" was disabled, and the request has no result", s.check)
		case missedPolls >= maxMissedPolls:
			return "", false, exit.New(exit.Failed, "the result of the run is not known: "+
				"it is neither queued nor among the last results of "+id, s.check)
		}
		activity := view.JobActivity(job)
		p.Show(activity)
		return activity, false, nil
	})
	return result, err
}

// hasRequests reports whether a requested run may be queued or in progress.
func hasRequests(j wire.Job) bool {
	return j.Queued > 0 ||
		(j.Firing != nil && (j.Firing.Trigger == fsm.TriggerManual || j.Firing.Trigger == fsm.TriggerRedo))
}
