package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api"
	"roundtable/fsm"
)

func (a *app) backupVerifyCommand() *cobra.Command {
	var f taskFlags
	var from repositoryFlags
	trial := false
	cmd := a.waitsUpTo(a.asks(&cobra.Command{
		Use: "verify ID", Aliases: []string{"test"}, Short: "Verify a backup with a full read or a trial restore", Args: cobra.ExactArgs(1),
		Long: `Reads a backup and compares it with its checksums; a damaged one is marked as such. With --trial a
standby restores it into a scratch folder and starts an isolated node on it, which must reach the
backup's block. Needs the operate role.
With --url it reads a repository directly, without a manager.
Prints the operation's id and returns; --wait waits for it to finish.`,
		Example: "roundtable backup verify 20261121-033000-1a2b3c4d --trial --wait\nroundtable backup verify 20261121-033000-1a2b3c4d --url file:///mnt/backups", ValidArgsFunction: a.completeBackups,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := from.fit(cmd, "trial", "member", "limit", "queue"); err != nil {
				return err
			}
			if from.url != "" {
				return a.verifyIn(cmd, from, args[0])
			}
			body, err := f.body()
			if err != nil {
				return err
			}
			if trial {
				body["trial"] = true
			}
			return a.begin(cmd, backupPath(args[0])+"/verify", body)
		},
	}), backupTime)
	cmd.Flags().BoolVar(&trial, "trial", false, "restore to a scratch directory and start a node there")
	f.flags(a, cmd, "member `ID` to run on (default: the least needed standby)")
	from.flags(cmd)
	return cmd
}

func (a *app) backupRestoreCommand() *cobra.Command {
	var f taskFlags
	var from repositoryFlags
	folder := ""
	cmd := a.mayAsk(a.waitsUpTo(a.asks(&cobra.Command{
		Use: "restore ID", Short: "Replace a node's data with a backup", Args: cobra.ExactArgs(1),
		Long: `Fetches and verifies the backup while the node runs, after a check for free space. Then stops the
node, moves its data aside and starts it from the backup. If the node does not come back, its former
data is restored. Never on the holder: hand production over first. Needs the operate role. Prints
the operation's id and returns; --wait waits for it to finish.

With --url it reads a repository directly, without a manager, into the folder --to: that folder is
then a node's data folder.`,
		Example:           "roundtable backup restore 20261121-033000-1a2b3c4d --member m2 --wait\nroundtable backup restore 20261121-033000-1a2b3c4d --url file:///mnt/backups --to /var/lib/nodeos/data",
		ValidArgsFunction: a.completeBackups,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case (from.url != "") != (folder != ""):
				return usagef("with both the repository is read straight; with neither a member restores it: --member ID", "--url and --to go together")
			case from.url == "" && f.member == "":
				return usagef("add --member ID: the node that gets the backup", "it is not clear whose node to restore")
			}
			if err := from.fit(cmd, "member", "limit", "queue"); err != nil {
				return err
			}
			if from.url != "" {
				return a.restoreFrom(cmd, from, args[0], folder)
			}
			body, err := f.body()
			if err != nil {
				return err
			}
			if err := a.confirm("replace the data of a node", func() (string, error) { return a.restoreQuestion(cmd, args[0], f.member) }); err != nil {
				return err
			}
			return a.begin(cmd, backupPath(args[0])+"/restore", body)
		},
	}), backupTime))
	f.flags(a, cmd, "target member `ID`")
	from.flags(cmd)
	cmd.Flags().StringVar(&folder, "to", "", "with --url: target `DIR`, new or empty")
	return cmd
}

// restoreQuestion describes a restore, to be confirmed.
func (a *app) restoreQuestion(cmd *cobra.Command, id, member string) (string, error) {
	b, err := a.findBackup(cmd, id)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("Replace the data of %s's node by %s: %s of block %s, made %s? The node is stopped meanwhile, and what it has now is moved aside.",
		member, b.ID, b.Kind, blockOf(b), since(b.Created, a.now())), nil
}

func (a *app) backupRemoveCommand() *cobra.Command {
	return a.mayAsk(a.asks(&cobra.Command{
		Use: "rm ID...", Aliases: []string{"remove", "expire"}, Short: "Expire backups; the next sweep removes them", Args: cobra.MinimumNArgs(1),
		Long: `Marks backups as expired: they cannot be restored, and the next sweep removes them from their
repository and from the list. Sweeps run automatically; roundtable backup sweep runs one now. Pinned
backups are refused. Needs the admin role.`,
		Example: "roundtable backup rm 20261121-033000-1a2b3c4d --yes", ValidArgsFunction: a.completeMoreBackups,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.confirm("remove backups", func() (string, error) {
				var what []string
				var gone error // a sweep may have removed some since this was begun
				for _, id := range args {
					b, err := a.findBackup(cmd, id)
					switch r := (*refusal)(nil); {
					case errors.As(err, &r) && r.status == http.StatusNotFound:
						gone = err
					case err != nil:
						return "", err
					default:
						what = append(what, fmt.Sprintf("%s (%s of block %s, made %s)", b.ID, b.Kind, blockOf(b), since(b.Created, a.now())))
					}
				}
				if len(what) == 0 {
					return "", gone
				}
				return "Give up " + strings.Join(what, ", ") + "?", nil
			}); err != nil {
				return err
			}
			given := func(b api.Backup) bool { return b.State == fsm.BackupExpired || b.State == fsm.BackupFailed }
			return a.eachBackup(cmd, args, http.MethodDelete, nil, given, func(w *printer, b api.Backup) { w.line("backup %s is %s: the next sweep removes it", b.ID, b.State) })
		},
	}))
}

// eachBackup changes several backups, one after another, and shows what came of each; with JSON or YAML one answer, or a list of them. One that is
// refused does not keep the others from it. Of several, those for which is holds are so already, and are shown as they are: a command that was
// interrupted goes on where it was.
func (a *app) eachBackup(cmd *cobra.Command, ids []string, method string, body any, is func(api.Backup) bool, show func(w *printer, b api.Backup)) error {
	known := map[string]api.Backup{}
	if len(ids) > 1 {
		var list []api.Backup
		if _, err := a.call(cmd.Context(), http.MethodGet, "/cluster/backups", nil, &list); err != nil {
			return err
		}
		for _, b := range list {
			known[b.ID] = b
		}
	}
	answers, refusals := []json.RawMessage{}, []string{}
	var first *refusal
	var ended error
	for _, id := range ids {
		v := api.BackupSet{Backup: known[id]}
		raw, err := json.Marshal(v)
		if v.Backup.ID == "" || !is(v.Backup) {
			raw, err = a.call(cmd.Context(), method, backupPath(id), body, &v)
		}
		if r := (*refusal)(nil); errors.As(err, &r) && (r.status == http.StatusNotFound || r.status == http.StatusConflict) {
			first = cmp.Or(first, r)
			refusals = append(refusals, r.message)
			continue
		}
		if err != nil {
			ended = unknown(err, "whether it happened", "look with: roundtable backup list")
			break
		}
		if answers = append(answers, raw); a.flags.output == "table" {
			show(a.out, v.Backup)
		}
	}
	if a.flags.output != "table" && len(answers) > 0 {
		var all any = answers
		if len(ids) == 1 {
			all = answers[0]
		}
		raw, err := json.Marshal(all)
		if err == nil {
			err = a.show(raw, nil)
		}
		if err != nil {
			return err
		}
	}
	if ended == nil && first != nil {
		return &failure{exitFailed, strings.Join(refusals, "\n"), first.hint}
	}
	return ended
}

func (a *app) backupPinCommand(pin bool) *cobra.Command {
	c := &cobra.Command{
		Use: "pin ID...", Short: "Keep backups until unpinned", Args: cobra.MinimumNArgs(1), ValidArgsFunction: a.completeMoreBackups,
		Long: `A pinned backup does not expire, whatever the retention is, and cannot be removed. Needs the
operate role.`,
		Example: "roundtable backup pin 20261121-033000-1a2b3c4d",
	}
	done := "backup %s is pinned: it does not expire"
	if !pin {
		c.Use, c.Short, c.Example = "unpin ID...", "Let pinned backups expire again", "roundtable backup unpin 20261121-033000-1a2b3c4d"
		c.Long, done = "Retention rules and its expiry time apply again. Needs the admin role.", "backup %s is no longer pinned"
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		return a.eachBackup(cmd, args, http.MethodPatch, map[string]any{"pinned": pin}, func(b api.Backup) bool { return b.Pinned == pin }, func(w *printer, b api.Backup) { w.line(done, b.ID) })
	}
	return a.asks(c)
}

func (a *app) backupSetCommand() *cobra.Command {
	expires := ""
	cmd := a.asks(&cobra.Command{
		Use: "set ID...", Short: "Set when backups expire", Args: cobra.MinimumNArgs(1), ValidArgsFunction: a.completeMoreBackups,
		Long: `Sets when backups expire: a duration from now, a time, or retention for the repository's rules.
Extending needs the operate role; shortening needs admin.`,
		Example: "roundtable backup set 20261121-033000-1a2b3c4d --expires 90d\nroundtable backup set 20261121-033000-1a2b3c4d --expires retention",
		RunE: func(cmd *cobra.Command, args []string) error {
			when := expires
			switch _, err := time.Parse(time.RFC3339, expires); {
			case expires == "":
				return usagef("such as --expires 90d", "nothing to set is named")
			case expires == "retention":
				when = ""
			case err != nil:
				if when, err = span("--expires", expires); err != nil {
					return err
				}
			}
			return a.eachBackup(cmd, args, http.MethodPatch, map[string]any{"expires": when}, func(api.Backup) bool { return false }, func(w *printer, b api.Backup) { w.line("backup %s expires %s", b.ID, a.expiryOf(b)) })
		},
	})
	cmd.Flags().StringVar(&expires, "expires", "", "`WHEN` to expire: a duration (90d), a time (2027-01-31T00:00:00Z) or retention")
	return cmd
}

func (a *app) backupSweepCommand() *cobra.Command {
	var f taskFlags
	unknown := false
	cmd := a.mayAsk(a.waitsUpTo(a.asks(&cobra.Command{
		Use: "sweep", Short: "Remove failed and expired backups and unreferenced data from a repository", Args: cobra.NoArgs,
		Long: `Sweeps also run automatically. Backups that the cluster does not know, such as another cluster's,
stay; --unknown removes them too, after confirmation, and needs the admin role. The next sweep
retries what could not be deleted. Needs the operate role. Prints the operation's id and returns;
--wait waits for it to finish.`,
		Example: "roundtable backup sweep --wait\nroundtable backup sweep --repository far --unknown --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := f.body()
			if err != nil {
				return err
			}
			if unknown {
				if err := a.confirm("remove what the cluster does not know", func() (string, error) {
					return fmt.Sprintf("Remove all backups from repository %s that this cluster does not know, whoever made them?", firstOf(f.repository, "that is used by default")), nil
				}); err != nil {
					return err
				}
				body["unknown"] = true
			}
			return a.begin(cmd, "/cluster/backups/sweep", body)
		},
	}), backupTime))
	cmd.Flags().BoolVar(&unknown, "unknown", false, "also remove backups unknown to the cluster")
	f.flags(a, cmd, "member `ID` to run on (default: the least needed standby)")
	f.in(a, cmd)
	return cmd
}

func (a *app) backupScanCommand() *cobra.Command {
	var f taskFlags
	cmd := a.waitsUpTo(a.asks(&cobra.Command{
		Use: "scan", Short: "Add a repository's unknown backups to the cluster's list", Args: cobra.NoArgs,
		Long: `Use it if the list was lost, as in a new cluster, or for a repository that another cluster of the
same chain has written. It changes nothing in the repository, and pins the backups it finds so that
retention keeps them. If they do not all fit, it takes the newest. Needs the operate role. Prints
the operation's id and returns; --wait waits for it to finish.`,
		Example: "roundtable backup scan --wait",
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := f.body()
			if err != nil {
				return err
			}
			return a.begin(cmd, "/cluster/backups/scan", body)
		},
	}), backupTime)
	f.flags(a, cmd, "member `ID` to run on (default: the least needed standby)")
	f.in(a, cmd)
	return cmd
}
