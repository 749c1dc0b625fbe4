package main

import (
	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
)

func backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "backup", Aliases: []string{"backups"}, Short: "Create, list, verify and restore backups", Args: onlyArgs(),
		Long: `Backups are stored in repositories: a folder, S3, Google Cloud Storage or Azure. Configure each
repository in a [backup.repositories.NAME] section of config.toml. Only standbys are backed up and
restored, never the holder. To make backups on a schedule, see "roundtable plan".

If no cluster is left, pass --url to list, verify or restore. These commands then read the
repository directly, without a manager.`,
		Example: "roundtable backup create --wait\nroundtable backup list\n" +
			"roundtable backup restore 20261121-033000-1a2b3c4d --member m2 --wait",
		RunE: showHelp,
	}
	cmd.AddCommand(
		backupCreateCommand(), backupListCommand(), backupShowCommand(), backupVerifyCommand(), backupRestoreCommand(),
		backupRemoveCommand(), backupPinCommand(true), backupPinCommand(false), backupSetCommand(),
		backupSweepCommand(), backupScanCommand(), backupCheckCommand(), backupKeygenCommand(),
	)
	return cmd
}

func backupCreateCommand() *cobra.Command {
	var req wire.BackupRequest
	cmd := withWait(remote(&cobra.Command{
		Use: "create", Aliases: []string{"make"}, Short: "Back up a standby", Args: cobra.NoArgs,
		Long: `Backs up the node of a standby. There are two kinds of backup (--kind).

A data backup, the default, has the whole block log and the state, so it can be very large. It has no
state history or traces. The member stops the node cleanly, copies its state on the local disk,
restarts the node and then uploads the copy. If there is no room for a copy, the node stays down
until the upload ends.

A snapshot backup is a chain snapshot, which nodeos writes while it keeps running.

A backup never uses the holder, or a node whose window is near. It uploads only data that the
repository does not have yet. Needs the operate role. Prints the operation's ID and returns; --wait
waits for the operation to finish.`,
		Example: "roundtable backup create --wait\nroundtable backup create --kind snapshot --repository far --keep 30d",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if err := checkBackupKind(req.Kind); err != nil {
			return err
		}
		return start(cmd, con, cl, bindWithDowntime(con, cl.CreateBackup, &req, &req.AcceptDowntime))
	}), backupWaitTimeout)
	withDowntimeYes(cmd).Flags().StringVar(&req.Kind, "kind", fsm.CopiesData,
		"kind of backup: data (blocks and state) or snapshot (chain snapshot)")
	completeFlag(cmd, "kind", oneOf(fsm.CopiesData, fsm.CopiesSnapshot))
	addTaskFlags(cmd, &req.Member, &req.Limit, &req.Queue, "`ID` of the member to back up (default: the least needed)")
	addRepositoryFlag(cmd, &req.Repository)
	addDurationFlag(cmd, &req.Keep, "keep",
		"how long to keep the backup, such as 30d (default: the repository's retention rules)")
	return cmd
}

func checkBackupKind(kind string) error {
	if kind != fsm.CopiesData && kind != fsm.CopiesSnapshot {
		return exit.Usagef("data: blocks and state; snapshot: a chain snapshot", "--kind must be data or snapshot, not %q", kind)
	}
	return nil
}

func backupListCommand() *cobra.Command {
	var from directRepository
	var filter client.BackupFilter
	cmd := remote(&cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List backups, newest first", Args: cobra.NoArgs,
		Long: `Lists the backups that the cluster knows, newest first. With --url, lists the backups in that
repository instead, without a manager.`,
		Example: "roundtable backup list\nroundtable backup list --kind data --state done\n" +
			"roundtable backup list --url s3://backups/eos --env-file s3.env --key-file backup.key",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if err := from.validate(cmd, "kind", "state", "repository", "member"); err != nil {
			return err
		}
		if from.url != "" {
			return listRepository(cmd, con, from)
		}
		return get(cmd.Context(), con, bind(cl.Backups, filter), view.Backups)
	})
	f := cmd.Flags()
	f.StringVar(&filter.Kind, "kind", "", "filter by kind: data or snapshot")
	f.StringVar(&filter.State, "state", "", "filter by state: running, done, damaged, failed or expired")
	f.StringVar(&filter.Repository, "repository", "", "filter by repository `NAME`")
	f.StringVar(&filter.Member, "member", "", "filter by member `ID`")
	from.addFlags(cmd)
	completeFlag(cmd, "member", completeMembers)
	completeFlag(cmd, "repository", completeRepositories)
	completeFlag(cmd, "kind", oneOf(fsm.CopiesData, fsm.CopiesSnapshot))
	completeFlag(cmd, "state", oneOf("running", "done", "damaged", "failed", "expired"))
	return cmd
}

func backupShowCommand() *cobra.Command {
	return remote(&cobra.Command{
		Use: "show ID", Short: "Show backup details", Args: cobra.ExactArgs(1),
		Example: "roundtable backup show 20261121-033000-1a2b3c4d", ValidArgsFunction: firstArg(completeBackups),
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		id, err := resolveBackup(cmd.Context(), con, cl, args[0], "", newestBackup)
		if err != nil {
			return err
		}
		return get(cmd.Context(), con, bind(cl.Backup, id), view.Backup)
	})
}

const anyStandbyUsage = "`ID` of the member that does the work (default: the least needed standby)"

func addTaskFlags(cmd *cobra.Command, member, limit, queue *string, memberUsage string) {
	cmd.Flags().StringVar(member, "member", "", memberUsage)
	completeFlag(cmd, "member", completeMembers)
	addDurationFlag(cmd, limit, "limit", "time limit per step, up to 7d (default: backup.step_limit)")
	addQueueFlag(cmd, queue)
}

func addRepositoryFlag(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "repository", "", "`NAME` of a repository in config.toml (default: backup.repository)")
	completeFlag(cmd, "repository", completeRepositories)
}
