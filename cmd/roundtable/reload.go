package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/backup/runner"
	"roundtable/cluster/operations"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/internal/clock"
	"roundtable/internal/hint"
	"roundtable/node/keeper"
	"roundtable/node/update"
)

// reloadTimeout is below the systemd unit's TimeoutStartSec, which also applies to ExecReload.
const reloadTimeout = 110 * time.Second

// reloadResult is the machine-readable output of reload.
type reloadResult struct {
	Check string `json:"check"` // the strictest health check that passed before and after the reload
	// Change describes a pending change to the node's configuration, if any.
	Change string `json:"change,omitempty"`
}

func reloadCommand() *cobra.Command {
	return atHome(&cobra.Command{
		Use: "reload", Short: "Replace the manager, and keep its node running", Args: cobra.NoArgs,
		Long: `Replaces this host's manager with the installed program, as after an upgrade of Roundtable. It is
what systemctl reload runs. A holder hands production over first. nodeos keeps following the chain
and voting. A change to its configuration is left to a rollout, and the command says so.

The installed program first runs the checks of roundtable config check. If it refuses anything,
nothing is stopped, and the exit code is 1. Otherwise the command returns when the member
is as healthy as it was before. A change to the service's environment needs a restart instead.
To change nodeos' configuration on all members, use roundtable rollout.`,
		Example: "roundtable reload --home /var/lib/roundtable",
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		ctx, cancel := context.WithTimeout(cmd.Context(), reloadTimeout)
		defer cancel()
		home := homeOf(cmd)
		m := machineOf(cmd)
		if _, err := keeper.Inspect(home); err != nil {
			return exit.New(exit.Unreachable, err.Error(),
				"run this on the member's host, with sudo and its --home; if its manager is too old to reload, restart it")
		}
		var bootstrapErr error
		if c, err := loadConfig(home); err == nil { // the keeper checks the file, with the service's own rights
			if err := doctor.BootstrapWarning(c); err != nil {
				con.err.Line("warning: %s", hint.Format(hint.Split(err)))
			}
			bootstrapErr = checkBootstrapSource(con, c)
		}
		cl, err := target.Profile{Home: home}.Connect(client.Config{}, m.stdin, m.now)
		if err != nil {
			return err
		}
		defer cl.Close()
		check := strictestCheck(ctx, cl)
		warnAboutReload(ctx, con, cl)
		if err := keeper.Reload(ctx, home); err != nil {
			return hint.With(err, "correct what it names and reload again, or see the service's log")
		}
		if err := awaitCheck(ctx, con, cl, check); err != nil {
			return err
		}
		if bootstrapErr != nil {
			return bootstrapErr
		}
		result := reloadResult{check, pendingChange(ctx, cl)}
		return con.showValue(result, func(w *term.Printer) {
			w.Line("reloaded: the member is %s", check)
			if result.Change != "" {
				w.Line("%s", result.Change)
			}
		})
	})
}

// checkBootstrapSource returns an error if the node has no data and cannot use [bootstrap]. The caller reloads anyway
// and reports the error afterward, since the reload stops no node and may be needed for another reason.
func checkBootstrapSource(con *console, c *config.Config) error {
	if !c.HasNode() || c.Bootstrap == (config.Bootstrap{}) {
		return nil
	}
	start, err := update.PreviewStart(c)
	if err != nil { // pendingChange reports this error
		start.DataDir = c.Node.DataDir
		start.Program.Args = c.Node.Args
	}
	if data, err := start.Layout().Holds(); err != nil || !data.Empty() {
		return nil //nolint:nilerr // a node that may have data does not depend on the source
	}
	origin, err := runner.PreviewOrigin(c, start.Setup)
	if err != nil {
		message, advice := hint.Split(err)
		return exit.New(exit.Failed, "the manager was replaced, but its node has no data and cannot start: "+message,
			cmp.Or(advice, "install the file with roundtable home put FILE, or correct [bootstrap] and reload again"))
	}
	if origin.Unseen {
		con.err.Line("not checked: %s, which the node needs to start; roundtable status shows the result", origin.Text)
	}
	return nil
}

// pendingChange describes a pending configuration change for this member's node; "" if there is none.
func pendingChange(ctx context.Context, cl *client.Client) string {
	const changed = "nodeos' configuration has changed"
	status, err1 := cl.Overview(ctx)
	settings, err2 := cl.Settings(ctx)
	if err := cmp.Or(err1, err2); err != nil {
		return fmt.Sprintf("cannot tell whether %s: %v", changed, err)
	}
	for _, a := range status.Alerts {
		if a.Member == status.Member && (a.Code == wire.AlertConfigurationFailed || a.Code == "alarm.config") {
			return a.Text
		}
	}
	switch r := settings.Rollout; {
	case r == nil || !slices.Contains(settings.Waiting, status.Member):
		return ""
	case r.State == operations.RolloutRunning:
		return fmt.Sprintf("%s, and is being rolled out: roundtable operations %s", changed, r.Operation)
	case r.State == operations.RolloutDue:
		return fmt.Sprintf("%s, and is waiting for its rollout: %s", changed, r.Reason)
	default:
		return fmt.Sprintf("%s, and is waiting (%s); to apply it: roundtable rollout", changed, r.Reason)
	}
}

// strictestCheck returns the strictest health check that a member passes, ignoring role checks. On error that is
// "live", so that a manager that hangs can be replaced; the result names the check.
func strictestCheck(ctx context.Context, cl *client.Client) string {
	for _, check := range []string{"synced", "ready"} {
		if ok, _, _ := cl.Health(ctx, check); ok {
			return check
		}
	}
	return "live"
}

func warnAboutReload(ctx context.Context, con *console, cl *client.Client) {
	status, err := cl.Overview(ctx)
	if err != nil {
		con.err.Line("warning: cannot tell whether this reload costs slots: %v", err)
		return
	}
	for _, a := range status.Alerts {
		if a.Code == wire.AlertNoQuorumMargin || a.Code == wire.AlertNoStandby {
			con.err.Line("warning: this reload may cost slots: %s", a.Text)
		}
	}
}

// awaitCheck waits until the new manager has joined the cluster and passes a health check. During a long wait, it
// prints the member's alerts.
func awaitCheck(ctx context.Context, con *console, cl *client.Client, check string) error {
	const pause, pollsPerNotice = 500 * time.Millisecond, 20
	shown := map[string]bool{}
	for polls, last := 1, "no answer"; ; polls++ {
		ok, reason, _ := cl.Health(ctx, check)
		if ok && check == "synced" {
			ok, reason, _ = cl.Health(ctx, "ready")
		}
		last = cmp.Or(reason, last)
		// Pause even after the check passes, so that this member's report reaches the others before the next member is
		// reloaded.
		if timedOut := clock.Sleep(ctx, pause) != nil; ok {
			return nil
		} else if timedOut {
			return exit.New(exit.Timeout, fmt.Sprintf("the manager was replaced, but is not %s yet: %s", check, last),
				"see: roundtable status")
		}
		if polls%pollsPerNotice == 0 {
			explainWait(ctx, con, cl, shown)
		}
	}
}

// explainWait prints each alert about this member once. shown records the codes already printed.
func explainWait(ctx context.Context, con *console, cl *client.Client, shown map[string]bool) {
	status, err := cl.Overview(ctx)
	if err != nil {
		return // the manager is still starting, or the timeout will report it
	}
	for _, a := range status.Alerts {
		if a.Member == status.Member && !shown[a.Code] {
			shown[a.Code] = true
			con.err.Line("still waiting, and status says: %s", a.Text)
		}
	}
}
