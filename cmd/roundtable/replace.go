package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/difference"
)

// confirmingDrops wraps a request that replaces a whole, such as the overlay. If the cluster refuses because settings
// would be dropped, it shows them, asks the operator, and repeats the request for exactly that difference.
func confirmingDrops[T any](con *console, send request[T]) request[T] {
	return func(ctx context.Context, opts ...client.Option) (T, error) {
		result, err := send(ctx, opts...)
		refusal, refused := errors.AsType[*client.Error](err)
		if !refused || refusal.Confirm == "" || !con.canConfirm() {
			return result, err
		}
		if !con.yes {
			con.err.Raw("", refusal.Message)
		}
		if err := confirmOrCancel(ctx, con, "drop settings"); err != nil {
			return result, err
		}
		return send(ctx, append(opts, client.Confirm(refusal.Confirm))...)
	}
}

// confirmDrops is like confirmingDrops, for a replacement on this host. subject names it, such as "the new keys".
func (con *console) confirmDrops(ctx context.Context, subject string, d difference.Difference) error {
	if len(d.Dropped) == 0 || con.yes {
		return nil
	}
	message := subject + " would drop settings:\n" + d.String()
	if !con.canConfirm() {
		return exit.New(exit.Failed, message, "nothing was changed; to drop them, add --yes").Because(wire.CodeDropsSettings)
	}
	con.err.Raw("", message)
	return confirmOrCancel(ctx, con, "drop settings")
}

// withDropsYes adds --yes to a command whose only prompt is about dropped settings.
func withDropsYes(cmd *cobra.Command) *cobra.Command {
	withYes(cmd).Flag("yes").Usage = "drop the settings that the new version lacks, without being asked"
	return cmd
}

// printDifference prints what a replacement has changed, if anything.
func printDifference(w *term.Printer, lines string) {
	if lines != "" {
		w.Raw("    ", lines)
	}
}
