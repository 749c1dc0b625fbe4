package doctor

import (
	"context"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/backup/runner"
	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/hint"
)

// maxBackupAge is how old a backup may be and still substitute for a local chain snapshot.
const maxBackupAge = 48 * time.Hour

// checkRecovery reports how the node would recover from a crash.
func (e *exam) checkRecovery(ctx context.Context) {
	l := e.checkFor("recovery", "")
	text, err := runner.PreviewRecovery(e.cfg, time.Now())
	if err == nil {
		l.ok("%s", text)
		return
	}
	problem, fix := hint.Split(err)
	switch backup, listErr := e.newestBackup(ctx); {
	case fix == "":
		l.unknown("%v", err)
	case listErr != nil:
		l.warn(fix, "%s; the cluster's backups cannot be listed: %v", problem, listErr)
	case backup.Created < wire.FormatTime(e.Host.Now().Add(-maxBackupAge)):
		l.warn("plan daily backups; "+fix, "%s; no recent backup is known that this member's nodeos can read, so the "+
			"quickest way to recover is roundtable backup restore --snapshot FILE, with a recent snapshot from another "+
			"member or a provider", problem)
	case e.cfg.Backup.AutoRestore == config.RestoreOff:
		l.warn("remove backup.auto_restore from config.toml", "%s; you would have to restore backup %s yourself",
			problem, backup.ID)
	default:
		l.ok("this host has no recent chain snapshot, but the node can restore backup %s from repository %s by itself",
			backup.ID, backup.Repository)
	}
}

// newestBackup returns the newest good backup that this member would restore and whose format its nodeos reads, or the
// zero value if none is known.
func (e *exam) newestBackup(ctx context.Context) (newest wire.Backup, err error) {
	if e.manager == nil {
		return newest, e.silence
	}
	var version string
	for _, m := range e.cluster.Members {
		if m.ID == e.cfg.Manager.ID {
			version = m.NodeVersion
		}
	}
	list, err := e.manager.Backups(ctx, client.BackupFilter{State: string(fsm.BackupDone)})
	for _, b := range list {
		record := fsm.Backup{Repository: b.Repository, Copies: b.Kind, Of: fsm.BackupContents{Head: b.Head, HeadID: b.HeadID}}
		better := !b.Suspect && b.ChainID == e.cluster.ChainID && b.Created > newest.Created
		if better && nodefiles.ReadsFormat(version, b.Kind, b.NodeVersion) && runner.WouldRestore(e.cfg, record) {
			newest = b
		}
	}
	return newest, err
}
