package main

import (
	"context"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/view"
)

// printHold shows what the end of a hold brings back, if the cluster is held.
func printHold(ctx context.Context, con *console, cl *client.Client, o wire.Overview) error {
	if o.Hold == nil {
		return nil
	}
	tokens, err := cl.Tokens(ctx)
	if err != nil {
		return err
	}
	jobs, err := cl.Jobs(ctx)
	if err != nil {
		return err
	}
	w := con.err
	if at := o.Hold.SavedAt; at != "" {
		w.Line("The record is from %s, %s. What changed after that is lost.", view.DateTime(at), view.Relative(at, con.now()))
	}
	if at := o.Hold.TakenOverAt; at != "" {
		w.Line("ANOTHER CLUSTER TOOK OVER at %s. This takeover stops it, once it sees that in the repository.",
			view.DateTime(at))
	}
	if len(tokens) > 0 {
		w.Line("\nThese tokens will work again. If one was revoked since, first run: roundtable token revoke ID")
		printTokens(w, tokens, con.now())
	}
	if len(jobs.Jobs) > 0 {
		w.Line("\nThese jobs will run again. A payment that fell due meanwhile is first looked for on the chain.")
		view.Jobs(w, jobs)
	}
	if !o.NoProducer {
		w.Line("\nIf a majority of the other hosts runs, and sees neither the repository nor this cluster's blocks, " +
			"it can still sign. Only a new producer key rules that out.")
	}
	return nil
}
