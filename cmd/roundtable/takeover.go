package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/cmd/roundtable/view"
	"roundtable/node/finalizer"
)

func takeoverCommand() *cobra.Command {
	var req wire.TakeoverRequest
	cmd := withYes(remote(&cobra.Command{
		Use: "takeover", Short: "Start producing, or take over from a node outside the cluster", Args: cobra.NoArgs,
		Long: `Starts production in this cluster after a node outside it has been producing.

No member produces while the chain has new blocks of your producer that this cluster did not sign,
because two nodes would then sign the same slots. Stop the outside node, or pause its production, in
the gap after its window. Then run this command to start producing immediately. Without the command, the
cluster waits until a whole round of the schedule has passed without an outside block. After
"roundtable yield", and in a new cluster on an existing chain, the command is always required.

The prompt shows when the other node last signed and voted. If that is recent, if no member
can tell, or after a slot was signed twice, you must type "stopped" rather than "y". --yes skips
the prompt in all cases.

A cluster that was down and restarts without one of its members also waits for this command. First
make sure that nobody ran "roundtable recover" on the missing member.

A cluster that was restored from its record is held until this command, which must then be run on
a member's host. It first shows the record's age, and the tokens and jobs that will come back.

A takeover is refused if the nodes lack final blocks, or may lack them. --give-up-block works as it
does for "roundtable handoff".`,
		Example: "roundtable takeover\nroundtable takeover --yes",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		o, err := cl.Overview(cmd.Context())
		if err != nil {
			return err
		}
		warnAboutFinalityVote(con, o)
		if err := printHold(cmd.Context(), con, cl, o); err != nil {
			return err
		}
		err = con.confirmWord("take production over", func() (text, word string, err error) {
			l, err := cl.Lease(cmd.Context())
			if err != nil {
				return "", "", err
			}
			con.err.Line("%s", l.Reason)
			view.OtherNode(con.err, l.OtherNode)
			if o.Hold != nil {
				return "If the other cluster's hosts are off,", "stopped", nil
			}
			text, word = takeoverQuestion(l.OtherNode)
			return text, word, nil
		})
		if err != nil {
			return err
		}
		return change(cmd.Context(), con, bind(cl.TakeOverWith, req), func(w *term.Printer, v wire.TakenOver) {
			if !o.NoProducer {
				w.Line("%s starts producing at slot %d (%s)", v.Lease.Holder, v.Lease.First, v.Lease.FirstAt)
			}
			if o.Hold != nil {
				w.Line("the hold has ended; jobs run once the takeover is recorded in a repository")
			}
		})
	}))
	giveUpBlockFlag(cmd, &req.GiveUpBlock)
	return cmd
}

// takeoverQuestion returns the prompt. Unless the outside node is known to be inactive, it also returns a word that the
// user must type instead of "y". That node's recent blocks and votes never prevent a takeover, since the user may have
// just stopped it.
func takeoverQuestion(other *wire.OtherNode) (text, word string) {
	const risk = "Slots will be signed twice if another node still produces or a missing member was recovered.\n"
	switch {
	case other == nil, other.Blind && !other.Seen:
		return risk + "The cluster cannot tell whether another node is running.\nIf no other node can sign,", "stopped"
	case other.Seen && other.SignedAt == "" && other.VotedAt == "":
		return risk + "Another node has signed alongside the cluster before.\nIf you have stopped it since,", "stopped"
	case other.Seen:
		return risk + "The other node was running a moment ago, and may still be.\nIf you have stopped or paused it since,",
			"stopped"
	}
	return risk + "Have you ruled that out?", ""
}

func yieldCommand() *cobra.Command {
	reason := ""
	cmd := withYes(remote(&cobra.Command{
		Use: "yield", Short: "Give production to a node outside the cluster", Args: cobra.NoArgs,
		Long: `Stops production in this cluster, so that a node outside it can produce. The cluster signs until the
end of your current window. After that, no member gets the lease, whatever happens, until you run
"roundtable takeover".

The command returns when the lease has ended, and prints the first slot that the outside node may
sign. Your slots are missed until that node starts producing.`,
		Example: "roundtable yield\nroundtable yield --yes --reason back-to-the-old-host",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		err := con.confirm("yield production", func() (string, error) {
			return `The cluster will stop producing until you run "roundtable takeover". Is the other node ready to produce?`, nil
		})
		if err != nil {
			return err
		}

		before, _ := cl.Overview(cmd.Context()) // on error, the vote advice uses placeholders
		return change(cmd.Context(), con, bind(cl.Yield, wire.YieldRequest{Reason: reason}), func(w *term.Printer, v wire.YieldedTo) {
			w.Line("the cluster signs nothing from slot %d (%s) on%s", v.From, view.Clock(v.FromAt), nextWindow(v.NextAt))
			printVoteAdvice(w, before)
			w.Line("to take production back, stop the other node first, then: roundtable takeover")
		})
	}))
	cmd.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the event list as the reason")
	return cmd
}

// printVoteAdvice explains how to move the finality vote to the outside node, which is often a stopped member's node.
func printVoteAdvice(w *term.Printer, o wire.Overview) {
	if f := o.Finality; f != nil && (f.State == "off" || f.State == "none") {
		return
	}
	account := cmp.Or(cmp.Or(o.Producers...), "PRODUCER")
	named := false
	w.Line("this does not move your finality vote; before you stop the members, activate the other node's key")
	for _, m := range o.Members {
		if keys := o.FinalizerKeys[m.ID]; !m.Alive && len(keys) > 0 {
			named = true
			w.Line("if that is the old node of %s:", m.ID)
			w.Line("  %s", finalizer.ActivateCommand(account, keys[0]))
		}
	}
	if !named {
		w.Line("  %s", finalizer.ActivateCommand(account, "PUB_BLS_OF_THAT_NODE"))
	}
}

func nextWindow(at string) string {
	if at == "" {
		return ""
	}
	return "; our next slot is at " + view.Clock(at)
}
