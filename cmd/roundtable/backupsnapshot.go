package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/node/source"
)

// restoreArgs checks that backup restore has either an ID or --snapshot, and only the flags that go with it.
func restoreArgs(cmd *cobra.Command, args []string) error {
	snapshot := cmd.Flags().Changed("snapshot")
	unused := []string{"sha256"}
	problem := "requires"
	if snapshot {
		unused = []string{"url", "to", "key-file", "env-file"}
		problem = "cannot be combined with"
	}
	const advice = "restore either a backup by its ID, or a chain snapshot with --snapshot FILE|URL"
	for _, name := range unused {
		if cmd.Flags().Changed(name) {
			return exit.Usagef(advice, "--%s %s --snapshot", name, problem)
		}
	}
	switch {
	case snapshot && len(args) > 0:
		return exit.Usagef(advice, "a backup ID cannot be combined with --snapshot")
	case snapshot:
		return nil
	case len(args) == 1 && source.IsURL(args[0]):
		return exit.Usagef(advice, "a URL is not a backup ID")
	case len(args) == 1 && (strings.Contains(args[0], "/") || strings.Contains(args[0], ".bin")):
		return exit.Usagef(advice, "a file is not a backup ID")
	}
	return cobra.ExactArgs(1)(cmd, args)
}

// restoreSnapshot implements backup restore --snapshot. An empty member means the local one.
func restoreSnapshot(cmd *cobra.Command, con *console, cl *client.Client, member string, req wire.SnapshotRestoreRequest) (err error) {
	onHost := localHome(cl) != ""
	if member == "" && !onHost {
		return exit.Usagef("add --member ID: the node that gets the snapshot", "specify the member to restore")
	}
	if onHost && req.Snapshot != "" && !source.IsURL(req.Snapshot) {
		if req.Snapshot, err = fsutil.Abs(req.Snapshot); err != nil {
			return err
		}
	}
	from, err := source.Parse(req.Snapshot, req.SHA256)
	if errors.Is(err, source.ErrUnprotected) {
		err = hint.With(err, "use https://, or give the file's SHA-256 with --sha256")
	}
	if err != nil {
		message, advice := hint.Split(err)
		return exit.Usagef(advice, "--snapshot: %s", message)
	}
	memberOnly := clientOf(cmd.Context(), cl, member)
	overview, err := memberOnly.Overview(cmd.Context())
	if err != nil {
		return err
	}
	member = cmp.Or(member, overview.Member)
	for _, m := range overview.Members {
		if m.ID == member && m.History != nil {
			printSnapshotHistoryImpact(con, m, req)
		}
	}
	con.beforePrompt() // print the cluster's name
	if err := con.confirm("replace the data of a node", func() (string, error) {
		return fmt.Sprintf("Replace the state of %s's node with the snapshot %s? The node is stopped meanwhile. "+
			"An incompatible block log is moved aside. The current state is moved aside too, or deleted if there is no "+
			"room for both states and it can be rebuilt.", member, from), nil
	}); err != nil {
		return err
	}
	send := func(ctx context.Context, req wire.SnapshotRestoreRequest, opts ...client.Option) (wire.Started, error) {
		return memberOnly.RestoreSnapshot(ctx, member, req, opts...)
	}
	if onHost {
		cl = memberOnly // without a majority, no other member learns of the restore
	}
	return start(cmd, con, cl, bindWithDowntime(con, send, &req, &req.AcceptDowntime))
}

// clientOf returns a client that talks only to one member. If that member cannot be addressed (for example, cl uses
// another member's socket), it falls back to the first server, whose error says what to do.
func clientOf(ctx context.Context, cl *client.Client, member string) *client.Client {
	if localHome(cl) == "" {
		_, _ = cl.Members(ctx) // moves a responsive server to the front
		_ = cl.Discover(ctx)
		for _, one := range cl.Split() {
			if one.Servers()[0].Member == member {
				return one
			}
		}
	}
	return cl.Split()[0]
}

// printSnapshotHistoryImpact is like printHistoryImpact, for a snapshot whose block number is unknown until it is
// fetched.
func printSnapshotHistoryImpact(con *console, m wire.Member, req wire.SnapshotRestoreRequest) {
	h := m.History
	keeps := strings.Join(m.History.Keeps, ", ")
	switch {
	case req.ReplaceHistory:
		con.err.Line("warning: this restore shortens the history of %s (%s): it %s", m.ID, keeps, h.Loss)
	case req.AcceptHistoryLoss:
		con.err.Line("warning: unless the snapshot fits, this restore shortens the history of %s (%s): it %s", m.ID, keeps, h.Loss)
	default:
		con.err.Line("the snapshot must match the history of %s (%s), and then replaces only the state", m.ID, keeps)
	}
}
