package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func finalizerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "finalizer", Short: "Manage the local node's finalizer keys", Args: onlyArgs(), Example: "roundtable finalizer reset",
		Long: `Manages the keys with which the local node votes for the finality of blocks.

To finalize an upgrade of Roundtable, see "roundtable cluster-version".`,
		RunE: showHelp,
	}
	cmd.AddCommand(finalizerResetCommand())
	return cmd
}

func finalizerResetCommand() *cobra.Command {
	return withYes(remote(&cobra.Command{
		Use: "reset", Short: "Let the local node vote despite a lost voting record", Args: cobra.NoArgs,
		Long: `The manager does not start a node whose finalizers/safety.dat is missing or outdated, because the
node could cast conflicting votes. If you put the file back or give the node a new finalizer key,
the node starts automatically.

This command overrides that check. Use it only if the earlier votes no longer matter, such as after
a chain reset. Run it on the node's host.

It also restarts the node with a key that the manager has withheld because another node has voted
with it, or might. Stop that node for good first, and let this one catch up.`,
		Example: "roundtable finalizer reset\nroundtable finalizer reset --yes",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		err := con.confirm("reset the finalizer", func() (string, error) {
			return "A node that casts conflicting votes can help finalize two chains. " +
				"Are you sure that no other node has its key, and that the key's earlier votes no longer matter?", nil
		})
		if err != nil {
			return err
		}
		return change(cmd.Context(), con, cl.ResetFinalizer, func(w *term.Printer, v wire.FinalizerReset) {
			if len(v.Keys) == 0 {
				w.Line("Nothing to reset: this node's voting record is intact.")
				return
			}
			w.Line("The node will start, and may vote with %s.", strings.Join(v.Keys, ", "))
		})
	}))
}

// finalizerAction returns the cleos command for a system contract action on our finalizer.
func finalizerAction(o wire.Overview, name string, fields ...string) string {
	account := "ACCOUNT"
	if len(o.Producers) == 1 {
		account = o.Producers[0]
	}
	return fmt.Sprintf(`cleos push action eosio %s '["%s","%s"]' -p %[2]s@active`, name, account, strings.Join(fields, `","`))
}

// warnAboutFinalityVote warns unless a member is known to cast our finality vote.
func warnAboutFinalityVote(con *console, o wire.Overview) {
	switch f := o.Finality; {
	case o.NoProducer, f == nil, f.State == "off", f.State == "none", f.Member != "":
		return
	case f.State == "active":
		con.err.Line("warning: no member has your active finalizer key, so voting stops when the node that has it stops")
	default:
		con.err.Line("warning: it is not yet known whether a member has your active finalizer key")
	}
	advice := "Give a member a finalizer key: see finalizer.md#finalizer-keys in the manual"
	for _, m := range o.Members {
		wentBack := func(a wire.Alert) bool { return a.Code == wire.AlertFinalizerWentBack && a.Member == m.ID }
		if slices.ContainsFunc(o.Alerts, wentBack) {
			advice = "Do not move the vote to " + m.ID + " while \"roundtable status\" says that it went back in time"
			continue
		}
		if keys := o.FinalizerKeys[m.ID]; m.Fit && len(keys) > 0 {
			con.err.Line("To move the vote to %s, whose key must be registered, sign this with your wallet:", m.ID)
			con.err.Raw("    ", finalizerAction(o, "actfinkey", keys[0]))
			return
		}
	}
	con.err.Line("%s", advice)
}
