package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
)

func backupVerifyCommand() *cobra.Command {
	var req wire.VerifyRequest
	var from directRepository

	cmd := withWait(remote(&cobra.Command{
		Use: "verify ID", Aliases: []string{"test"}, Short: "Verify a backup with a full read or a test restore",
		Args: cobra.ExactArgs(1),
		Long: `Reads a whole backup and checks it against its checksums. A backup that fails is marked as damaged.
With --trial, a standby restores the backup into a scratch folder and starts an isolated node on it,
which must reach the backup's block.

The ID "latest" means the newest good backup. Needs the operate role. Prints the operation's ID and
returns; --wait waits for the operation to finish.

With --url, the command reads a repository directly, without a manager.`,
		Example: "roundtable backup verify 20261121-033000-1a2b3c4d --trial --wait\n" +
			"roundtable backup verify 20261121-033000-1a2b3c4d --url file:///mnt/backups", ValidArgsFunction: firstArg(completeBackups),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if err := from.validate(cmd, "trial", "member", "limit", "queue"); err != nil {
			return err
		}
		if from.url != "" {
			return verifyDirectly(cmd, con, from, args[0])
		}
		id, err := resolveBackup(cmd.Context(), con, cl, args[0], req.Member, newestBackup)
		if err != nil {
			return err
		}
		return start(cmd, con, cl, bind2(cl.VerifyBackup, id, req))
	}), backupWaitTimeout)
	cmd.Flags().BoolVar(&req.Trial, "trial", false, "restore to a scratch directory and start a node there")
	addTaskFlags(cmd, &req.Member, &req.Limit, &req.Queue, anyStandbyUsage)
	from.addFlags(cmd)
	return cmd
}

func backupRestoreCommand() *cobra.Command {
	var req wire.RestoreRequest
	var from directRepository
	var snapshotReq wire.SnapshotRestoreRequest
	folder := ""
	cmd := withYes(withWait(remote(&cobra.Command{
		Use: "restore ID", Short: "Replace a node's data with a backup or a chain snapshot", Args: restoreArgs,
		Long: `Replaces the data of a standby's node with a backup. While the node is still running, the member
checks for free space, then downloads and verifies the backup. It then stops the node, moves the old
data aside and starts the node from the backup. If the node does not come back, the old data is put
back. The holder cannot be restored: hand production over first.

If the node keeps state history, traces, or a relay's full block log, a snapshot matching these logs
replaces only the state. Any other backup or snapshot shortens them, and is refused without
--accept-history-loss.

The ID "latest" means the newest good backup that the member's nodeos is known to read: a data backup
of the same version, or a snapshot of the same or an earlier one. Backups matching those logs
come first. Needs the operate role. Prints the operation's ID and returns; --wait waits for the
operation to finish.

With --snapshot in place of an ID, the node starts from a chain snapshot in a file or at a URL, which
may be compressed. This needs no repository, and a holder hands production over by itself. Run it on
the member's host, where it also works without a majority, or use --member and an admin token. The
file is on the member's host, and is only read.

With --url, the command reads a repository directly, without a manager. It restores to the folder
named by --to, which a node can then use as its data folder.`,
		Example: "roundtable backup restore 20261121-033000-1a2b3c4d --member m2 --wait\n" +
			"roundtable backup restore --snapshot https://snapshots.example.org/latest.bin.zst --wait\n" +
			"roundtable backup restore 20261121-033000-1a2b3c4d --url file:///mnt/backups --to /var/lib/nodeos/data",
		ValidArgsFunction: firstArg(completeBackups),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		switch {
		case len(args) == 0:
			snapshotReq.Limit = req.Limit
			snapshotReq.Queue = req.Queue
			snapshotReq.ReplaceHistory = req.ReplaceHistory
			snapshotReq.AcceptHistoryLoss = req.AcceptHistoryLoss
			return restoreSnapshot(cmd, con, cl, req.Member, snapshotReq)
		case (from.url != "") != (folder != ""):
			return exit.Usagef("give both to read the repository directly, or neither and --member ID to restore a member",
				"--url and --to must be used together")
		case from.url == "" && req.Member == "":
			return exit.Usagef("add --member ID: the node that gets the backup", "specify the member to restore")
		}
		if err := from.validate(cmd, "member", "limit", "queue", "replace-history", "accept-history-loss"); err != nil {
			return err
		}
		if from.url != "" {
			return restoreDirectly(cmd, con, from, args[0], folder)
		}
		id, err := resolveBackup(cmd.Context(), con, cl, args[0], req.Member, newestRestorable)
		if err != nil {
			return err
		}
		stateOnly, err := printHistoryImpact(cmd.Context(), con, cl, id, req)
		if err != nil {
			return err
		}
		if err := con.confirm("replace the data of a node", func() (string, error) {
			return restorePrompt(cmd.Context(), cl, id, req.Member, stateOnly, con.now())
		}); err != nil {
			return err
		}
		return start(cmd, con, cl, bind2(cl.RestoreBackup, id, req))
	}), backupWaitTimeout))
	addTaskFlags(cmd, &req.Member, &req.Limit, &req.Queue, "`ID` of the member to restore")
	from.addFlags(cmd)
	cmd.Flags().BoolVar(&req.ReplaceHistory, "replace-history", false,
		"set the block log and state history aside even if the backup matches them, to leave a wrong fork")
	cmd.Flags().StringVar(&snapshotReq.Snapshot, "snapshot", "",
		"restore the chain snapshot at `FILE|URL` instead of a backup")
	cmd.Flags().StringVar(&snapshotReq.SHA256, "sha256", "",
		"with --snapshot: `CHECKSUM` of the file before it is unpacked")
	cmd.Flags().BoolVar(&req.AcceptHistoryLoss, "accept-history-loss", false,
		"allow shortening the block log or state history")
	cmd.Flags().StringVar(&folder, "to", "", "with --url: `DIR` to restore to, which must be new or empty")
	return cmd
}

func restorePrompt(ctx context.Context, cl *client.Client, id, member string, stateOnly bool, now time.Time) (string, error) {
	b, err := cl.Backup(ctx, id)
	if err != nil {
		return "", err
	}
	what := "data"
	if stateOnly {
		what = "state"
	}
	return fmt.Sprintf("Replace the %s of %s's node with %s: %s of block %s, made %s? "+
		"The node is stopped meanwhile, and its current %s is moved aside.",
		what, member, b.ID, b.Kind, view.HeadBlock(b), view.Relative(b.Created, now), what), nil
}

func backupSweepCommand() *cobra.Command {
	var req wire.SweepRequest
	cmd := withYes(withWait(remote(&cobra.Command{
		Use: "sweep", Short: "Remove failed and expired backups and unreferenced data from a repository", Args: cobra.NoArgs,
		Long: `Removes failed and expired backups from a repository, and data that no backup uses. Sweeps also run
automatically, and each one retries what the previous one could not delete.

Backups that the cluster does not know, such as another cluster's, are kept. --unknown removes them
too, after confirmation.

Needs the operate role, or the admin role with --unknown. Prints the operation's ID and returns;
--wait waits for the operation to finish.`,
		Example: "roundtable backup sweep --wait\nroundtable backup sweep --repository far --unknown --yes",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {

		if req.Unknown {
			if err := con.confirm("remove unknown backups", func() (string, error) {
				return fmt.Sprintf("Remove all backups from repository %s that this cluster does not know, whoever made them?",
					cmp.Or(req.Repository, "(the default)")), nil
			}); err != nil {
				return err
			}

		}
		return start(cmd, con, cl, bind(cl.SweepBackups, req))
	}), backupWaitTimeout))
	cmd.Flags().BoolVar(&req.Unknown, "unknown", false, "also remove backups unknown to the cluster")
	addTaskFlags(cmd, &req.Member, &req.Limit, &req.Queue, anyStandbyUsage)
	addRepositoryFlag(cmd, &req.Repository)
	return cmd
}

func backupScanCommand() *cobra.Command {
	var req wire.ScanRequest
	cmd := withWait(remote(&cobra.Command{
		Use: "scan", Short: "Find backups in a repository and add them to the cluster's list", Args: cobra.NoArgs,
		Long: `Finds the backups in a repository that the cluster does not know, and adds them to the cluster's
list. Use it if the list was lost, as in a new cluster, or if another cluster on the same chain
wrote the repository.

The scan changes nothing in the repository. It pins the backups that it finds, so that retention
rules do not remove them. If the list has no room for all of them, it adds the newest. Needs the
operate role. Prints the operation's ID and returns; --wait waits for the operation to finish.`,
		Example: "roundtable backup scan --wait",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {

		return start(cmd, con, cl, bind(cl.ScanBackups, req))
	}), backupWaitTimeout)
	addTaskFlags(cmd, &req.Member, &req.Limit, &req.Queue, anyStandbyUsage)
	addRepositoryFlag(cmd, &req.Repository)
	return cmd
}
