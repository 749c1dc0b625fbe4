package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/view"
	"roundtable/fsm"
)

func backupRemoveCommand() *cobra.Command {
	return withYes(remote(&cobra.Command{
		Use: "rm ID...", Aliases: []string{"remove", "expire"}, Short: "Expire backups; the next sweep removes them",
		Args: cobra.MinimumNArgs(1),
		Long: `Marks backups as expired. They can no longer be restored, and the next sweep removes them from their
repository and from the cluster's list. Sweeps run automatically; "roundtable backup sweep" runs one
now. A pinned backup cannot be removed. Needs the admin role.`,
		Example: "roundtable backup rm 20261121-033000-1a2b3c4d --yes", ValidArgsFunction: completeBackups,
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		if err := con.confirm("remove backups", func() (string, error) {
			var descriptions []string
			var notFoundErr error // a sweep may have removed some already
			for _, id := range args {
				b, err := cl.Backup(cmd.Context(), id)
				switch {
				case refusedWith(err, http.StatusNotFound):
					notFoundErr = err
				case err != nil:
					return "", err
				default:
					descriptions = append(descriptions, fmt.Sprintf("%s (%s of block %s, made %s)", b.ID, b.Kind, view.HeadBlock(b),
						view.Relative(b.Created, con.now())))
				}
			}
			if len(descriptions) == 0 {
				return "", notFoundErr
			}
			return "Remove " + strings.Join(descriptions, ", ") + "?", nil
		}); err != nil {
			return err
		}
		return backupEdit{
			send:    cl.DeleteBackup,
			applied: func(b wire.Backup) bool { return b.State == fsm.BackupExpired || b.State == fsm.BackupFailed },
			result:  func(b wire.Backup) string { return "is " + string(b.State) + ": the next sweep removes it" },
		}.run(cmd.Context(), con, cl, args)
	}))
}

func backupPinCommand(pin bool) *cobra.Command {
	c := &cobra.Command{
		Use: "pin ID...", Short: "Keep backups until unpinned", Args: cobra.MinimumNArgs(1), ValidArgsFunction: completeBackups,
		Long: `Pins backups. A pinned backup does not expire, regardless of the retention rules, and cannot be
removed. Needs the operate role.`,
		Example: "roundtable backup pin 20261121-033000-1a2b3c4d",
	}
	done := "is pinned: it does not expire"
	if !pin {
		c.Use = "unpin ID..."
		c.Short = "Let pinned backups expire again"
		c.Example = "roundtable backup unpin 20261121-033000-1a2b3c4d"
		c.Long = "Unpins backups, so that retention rules and expiry times apply to them again. Needs the admin role."
		done = "is no longer pinned"
	}
	return remote(c, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		return backupEdit{
			send:    patchBackup(cl, wire.BackupPatch{Pinned: &pin}),
			applied: func(b wire.Backup) bool { return b.Pinned == pin },
			result:  func(wire.Backup) string { return done },
		}.run(cmd.Context(), con, cl, args)
	})
}

func backupSetCommand() *cobra.Command {
	expires := ""
	cmd := remote(&cobra.Command{
		Use: "set ID...", Short: "Set when backups expire", Args: cobra.MinimumNArgs(1), ValidArgsFunction: completeBackups,
		Long: `Sets when backups expire. --expires takes a duration from now, a time, or the word "retention",
which applies the repository's retention rules. Keeping a backup longer needs the operate role;
letting it expire sooner needs the admin role.`,
		Example: "roundtable backup set 20261121-033000-1a2b3c4d --expires 90d\n" +
			"roundtable backup set 20261121-033000-1a2b3c4d --expires retention",
	}, func(cmd *cobra.Command, args []string, con *console, cl *client.Client) error {
		when := expires
		switch _, err := time.Parse(time.RFC3339, expires); {
		case expires == "":
			return exit.Usagef("for example: --expires 90d", "nothing to set")
		case expires == "retention":
			when = ""
		case err != nil:
			if err := checkDuration("--expires", expires); err != nil {
				return err
			}
		}
		return backupEdit{
			send:    patchBackup(cl, wire.BackupPatch{Expires: &when}),
			applied: func(wire.Backup) bool { return false },
			result:  func(b wire.Backup) string { return "expires " + view.BackupExpiry(b, con.now()) },
		}.run(cmd.Context(), con, cl, args)
	})
	cmd.Flags().StringVar(&expires, "expires", "",
		"`WHEN` the backups expire: a duration (90d), a time (2027-01-31T00:00:00Z) or the word retention")
	return cmd
}

type backupSender = func(ctx context.Context, id string, opts ...client.Option) (wire.BackupSet, error)

func patchBackup(cl *client.Client, patch wire.BackupPatch) backupSender {
	return func(ctx context.Context, id string, opts ...client.Option) (wire.BackupSet, error) {
		return cl.UpdateBackup(ctx, id, patch, opts...)
	}
}

// backupEdit is a change to the cluster's backup records.
type backupEdit struct {
	send    backupSender
	applied func(wire.Backup) bool   // true if a batch can skip the backup, as when a command is rerun
	result  func(wire.Backup) string // the text after "backup ID" in the output
}

// run edits the backups one by one, and continues if an edit is rejected. JSON and YAML output is one response, or a
// list if there are several IDs.
func (e backupEdit) run(ctx context.Context, con *console, cl *client.Client, ids []string) error {
	known := map[string]wire.Backup{}
	if len(ids) > 1 {
		list, err := cl.Backups(ctx, client.BackupFilter{})
		if err != nil {
			return err
		}
		for _, b := range list {
			known[b.ID] = b
		}
	}
	var responses []json.RawMessage
	var refusals []string
	var hint, code string
	var abortErr error
	for _, id := range ids {
		v := wire.BackupSet{Backup: known[id]}
		raw, err := json.Marshal(v)
		if v.Backup.ID == "" || !e.applied(v.Backup) {
			v, err = e.send(ctx, id, client.RawBody(&raw))
		}
		if refusedWith(err, http.StatusNotFound, http.StatusConflict) {
			refusal, _ := errors.AsType[*client.Error](err)
			refusals, hint = append(refusals, err.Error()), cmp.Or(hint, refusalHint(refusal, false))
			code = cmp.Or(code, refusal.Code)
			continue
		}
		if err != nil {
			abortErr = explainUnconfirmed(err, "roundtable backup list")
			break
		}
		responses = append(responses, raw)
		if con.human() {
			con.out.Line("backup %s %s", v.Backup.ID, e.result(v.Backup))
		}
	}
	if !con.human() && len(responses) > 0 {
		var all any = responses
		if len(ids) == 1 {
			all = responses[0]
		}
		if err := con.showValue(all, nil); err != nil {
			return err
		}
	}
	if abortErr == nil && len(refusals) > 0 {
		return exit.New(exit.Failed, strings.Join(refusals, "\n"), hint).Because(code)
	}
	return abortErr
}
