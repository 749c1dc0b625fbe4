package main

import (
	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/cmd/roundtable/internal/view"
	"roundtable/fsm"
)

func backupCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "backup", Aliases: []string{"backups"}, Short: "Create, list, verify and restore backups", Args: onlyArgs(),
		Long: `Backups are stored in repositories: a folder, S3, Google Storage or Azure, set in
[backup.repositories.NAME] of config.toml. Standbys make and restore them, never the holder. See
also: roundtable plan, which makes them regularly.

If no cluster is left: with --url, list, verify and restore read a repository directly, without a
manager.`,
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
		Use: "create", Aliases: []string{"make"}, Short: "Back up the best standby", Args: cobra.NoArgs,
		Long: `data: blocks, state and the rest of the node's data folder. The node is stopped cleanly for a copy
of its state on its own disk and restarted; then the copy is stored. Without room for a copy, the
node stays down until the upload ends.
snapshot: a chain snapshot, which nodeos makes while it runs.
Never uses the holder, nor a node whose window is near. Sends only what the repository does not have
yet. Needs the operate role. Prints the operation's id and returns; --wait waits for it to finish.`,
		Example: "roundtable backup create --wait\nroundtable backup create --kind snapshot --repository far --keep 30d",
	}, func(cmd *cobra.Command, _ []string, con *console, cl *client.Client) error {
		if err := checkBackupKind(req.Kind); err != nil {
			return err
		}
		return start(cmd, con, cl, bind(cl.CreateBackup, req))
	}), backupWait)
	cmd.Flags().StringVar(&req.Kind, "kind", fsm.CopiesData, "data (blocks and state) or snapshot (chain snapshot)")
	completeFlag(cmd, "kind", oneOf(fsm.CopiesData, fsm.CopiesSnapshot))
	addTaskFlags(cmd, &req.Member, &req.Limit, &req.Queue, "member `ID` to back up (default: the best standby)")
	addRepository(cmd, &req.Repository)
	addDuration(cmd, &req.Keep, "keep", "retention, such as 30d (default: the repository's)")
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
		Long: `Lists the backups that the cluster knows, newest first; with --url those in a repository, without a
manager.`,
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
		id, err := resolveBackup(cmd.Context(), con, cl, args[0])
		if err != nil {
			return err
		}
		return get(cmd.Context(), con, bind(cl.Backup, id), view.Backup)
	})
}

const anyStandby = "member `ID` to run on (default: the least needed standby)"

// addTaskFlags adds the flags that all operations on backups share.
func addTaskFlags(cmd *cobra.Command, member, limit, queue *string, memberUsage string) {
	cmd.Flags().StringVar(member, "member", "", memberUsage)
	completeFlag(cmd, "member", completeMembers)
	addDuration(cmd, limit, "limit", "time limit per step, up to 7d (default: backup.step_limit)")
	addQueue(cmd, queue)
}

func addRepository(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "repository", "", "repository `NAME` in config.toml (default: backup.repository)")
	completeFlag(cmd, "repository", completeRepositories)
}
