package main

import (
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
)

// yieldTime is how long a server may take to answer: it waits for the end of our window.
const yieldTime = 10 * time.Second

func (a *app) yieldCommand() *cobra.Command {
	reason := ""
	cmd := a.mayAsk(a.asks(&cobra.Command{
		Use: "yield", Short: "Give production to a node outside the cluster", Args: cobra.NoArgs,
		Long: `The cluster signs until the end of your current window. After that no member gets the lease,
whatever happens, until roundtable takeover. The command returns when the lease has ended: the other
node may sign starting at the printed slot. Slots are missed until it does.`,
		Example: "roundtable yield\nroundtable yield --yes --reason back-to-the-old-host",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := a.confirm("give production away", func() (string, error) {
				return `The cluster will stop producing until you run "roundtable takeover". Is the other node ready to produce?`, nil
			})
			if err != nil {
				return err
			}
			a.patience = yieldTime
			var v api.YieldedTo
			return a.change(cmd.Context(), http.MethodPost, "/cluster/yield", map[string]string{"reason": reason}, &v, func(w *printer) {
				w.line("the cluster signs nothing from slot %d (%s) on%s", v.From, clockUTC(v.FromAt), nextWindow(v.NextAt))
				w.line("to take production back, stop the other node first, then: roundtable takeover")
			})
		},
	}))
	cmd.Flags().StringVar(&reason, "reason", "", "`TEXT` for the history")
	return cmd
}

// outside is the signer while production is given away.
func outside(y *api.Yielded) string {
	return "a node outside of this cluster, from " + moment(y.FromAt) + " on"
}

func nextWindow(at string) string {
	if at == "" {
		return ""
	}
	return "; the next slot of ours is at " + clockUTC(at)
}
