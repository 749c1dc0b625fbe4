package main

import (
	"cmp"
	"context"
	"slices"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

// latestBackup can be given instead of a backup ID.
const latestBackup = "latest"

// resolveBackup returns id, or for latestBackup the ID of the newest good backup of any kind. Commands call it only
// once, so that they use the backup that the operator confirmed. If a member is specified, the backups in its
// repositories are preferred, and choose picks one of them.
func resolveBackup(
	ctx context.Context, con *console, cl *client.Client, id, member string, choose backupChooser,
) (string, error) {
	if id != latestBackup {
		return id, nil
	}
	list, err := cl.Backups(ctx, client.BackupFilter{})
	if err != nil {
		return "", err
	}
	list = slices.DeleteFunc(list, func(b wire.Backup) bool { return b.State != fsm.BackupDone || b.Suspect })
	if len(list) == 0 {
		return "", exit.New(exit.Failed, "the cluster has no record of a good backup",
			"see: roundtable backup list; to find backups in a repository: roundtable backup scan").Because(fsm.ErrNoBackup.Rule)
	}
	b := list[0] // the newest
	if member != "" {
		m, err := cl.Member(ctx, member)
		if err != nil {
			return "", err
		}
		b = choose(con, preferReachable(con, list, m), m)
	}
	con.err.Line("the latest good backup is %s (%s, in repository %s)", b.ID, b.Kind, b.Repository)
	return b.ID, nil
}

// backupChooser picks a backup for a member. The list is not empty, and begins with the newest.
type backupChooser func(con *console, list []wire.Backup, m wire.Member) wire.Backup

func newestBackup(_ *console, list []wire.Backup, _ wire.Member) wire.Backup { return list[0] }

// newestRestorable prefers backups that keep the member's history, and then those that its nodeos supports.
func newestRestorable(con *console, list []wire.Backup, m wire.Member) wire.Backup {
	return newestReadable(con, preferKeepingHistory(con, list, m), m)
}

// preferReachable returns the backups in the member's repositories, or all backups if none is known to be there.
func preferReachable(con *console, list []wire.Backup, m wire.Member) []wire.Backup {
	if m.Backup == nil {
		return list
	}
	isElsewhere := func(b wire.Backup) bool { return !slices.Contains(m.Backup.Repositories, b.Repository) }
	reachable := slices.DeleteFunc(slices.Clone(list), isElsewhere)
	if len(reachable) == 0 {
		return list
	}
	if isElsewhere(list[0]) {
		con.err.Line("skipping newer backups: %s does not have their repository", m.ID)
	}
	return reachable
}

// newestReadable returns the first backup that the member's nodeos is known to support, or warns and returns list[0].
func newestReadable(con *console, list []wire.Backup, m wire.Member) wire.Backup {
	i := slices.IndexFunc(list, func(b wire.Backup) bool { return nodefiles.ReadsFormat(m.NodeVersion, b.Kind, b.NodeVersion) })
	switch {
	case i < 0:
		con.err.Line("warning: the nodeos of %s (%s) is not known to support any of the backups",
			m.ID, cmp.Or(m.NodeVersion, "version unknown"))
	case i > 0:
		con.err.Line("skipping newer backups: nodeos %s on %s may be unable to read them", m.NodeVersion, m.ID)
	}
	return list[max(i, 0)]
}

// errLatestWithURL rejects latestBackup with --url, because a repository may hold backups of several chains.
var errLatestWithURL = exit.Usagef("choose an id from: roundtable backup list --url URL",
	"%s cannot be combined with --url", latestBackup)
