package main

import (
	"context"

	"roundtable/api/client"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/fsm"
)

// latestBackup can be given instead of a backup's id.
const latestBackup = "latest"

// resolveBackup returns id, or for latestBackup the id of the newest good backup of any kind. The command resolves it
// once, so that the backup that was confirmed is the one that is used.
func resolveBackup(ctx context.Context, con *console, cl *client.Client, id string) (string, error) {
	if id != latestBackup {
		return id, nil
	}
	list, err := cl.Backups(ctx, client.BackupFilter{})
	if err != nil {
		return "", err
	}
	for _, b := range list { // newest first
		if b.State == fsm.BackupDone && !b.Suspect {
			con.err.Line("the latest good backup is %s (%s, in repository %s)", b.ID, b.Kind, b.Repository)
			return b.ID, nil
		}
	}
	return "", exit.New(exit.Failed, "the cluster knows no good backup",
		"see: roundtable backup list; to find those in a repository: roundtable backup scan").Because(fsm.ErrNoBackup.Rule)
}

// errLatestWithURL refuses latestBackup for a repository that is read directly, which may hold several chains.
var errLatestWithURL = exit.Usagef("choose an id from: roundtable backup list --url URL",
	"%s cannot be combined with --url", latestBackup)
