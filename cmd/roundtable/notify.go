package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/manager/announce"
)

func notifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "notify", Short: "Test failover and alert notifications", Args: onlyArgs(), Example: "roundtable notify test",
		RunE: showHelp,
	}
	cmd.AddCommand(notifyTestCommand())
	return cmd
}

// deliveryResult is the machine-readable result for one receiver.
type deliveryResult struct {
	announce.Outcome
	OK    bool   `json:"ok"`
	Error string `json:"error,omitempty"`
}

func notifyTestCommand() *cobra.Command {
	return atHome(&cobra.Command{
		Use: "test", Short: "Send a test message to the receivers in [notify], and show their responses",
		Args: cobra.NoArgs,
		Long: `Sends a test message to the webhook and to on_event, calls the heartbeat URL once, and shows the
responses. The heartbeat is sent even if the cluster is not producing.`,
		Example: "roundtable notify test --home /var/lib/roundtable",
	}, func(cmd *cobra.Command, _ []string, con *console) error {
		home, err := fsutil.Abs(homeOf(cmd))
		if err != nil {
			return err
		}
		if ownedByAnotherUser(home) { // the test must run with the manager's permissions
			return exit.New(exit.Failed, home+" belongs to the manager's user, not to you",
				"sudo roundtable notify test --home "+hint.Quote(home))
		}
		c, err := loadConfigAsOwner(home)
		if err != nil {
			return err
		}
		if !c.Notify.Active() && c.Notify.HeartbeatFile == "" {
			return exit.New(exit.Failed, c.File()+" has no receiver",
				"set notify.webhook_file, notify.on_event or notify.heartbeat_file: see Notifications in docs/monitoring.md")
		}
		if err := c.CheckReceivers(); err != nil {
			return err
		}
		list := []deliveryResult{}
		failed := 0
		for _, o := range announce.Try(cmd.Context(), c, con.now()) {
			t := deliveryResult{Outcome: o, OK: o.Err == nil}
			if o.Err != nil {
				t.Error = exit.Scrub(o.Err.Error())
				failed++
			}
			list = append(list, t)
		}
		err = con.showValue(list, func(w *term.Printer) {
			for _, t := range list {
				switch {
				case t.OK && t.Answer == "":
					w.Line("%s: sent; the response was empty", t.Receiver)
				case t.OK:
					w.Line("%s: sent; it answered: %s", t.Receiver, t.Answer)
				case t.Answer == "":
					w.Line("%s: %s", t.Receiver, term.Red.Paint("not sent: "+t.Error))
				default:
					w.Line("%s: %s; it answered: %s", t.Receiver, term.Red.Paint("not sent: "+t.Error), t.Answer)
				}
			}
		})
		if err == nil && failed > 0 {
			err = exit.New(exit.Failed, fmt.Sprintf("%d of %d receivers did not accept the message", failed, len(list)), "")
		}
		return err
	})
}
