package manager

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"roundtable/config"
	"roundtable/internal/redact"
	"roundtable/internal/stuck"
	"roundtable/node/gate"
)

// A member produces without the files of backups, notifications and the last resort, and raises an alert while one is
// unusable. A reload is also how it is upgraded, and a network share that is gone must not prevent that. So a reload
// refuses only a file that has been named since the last start.

// optionalFiles returns a digest of each such path, by key. A path may be a misplaced secret, so it is not recorded.
func optionalFiles(c *config.Config) map[string]string {
	paths := map[string]string{
		"backup.pre_hook": c.Backup.PreHook, "backup.post_hook": c.Backup.PostHook, "backup.volume_driver": c.Backup.VolumeDriver,
		"notify.on_event": c.Notify.OnEvent, "notify.webhook_file": c.Notify.WebhookFile, "notify.heartbeat_file": c.Notify.HeartbeatFile,
		"last_resort.key_file": c.LastResort.KeyFile,
	}
	for name, r := range c.Backup.Repositories {
		paths["backup.repositories."+name+".env_file"] = r.EnvFile
		paths["backup.repositories."+name+".encryption_key_file"] = r.EncryptionKeyFile
	}
	digests := map[string]string{}
	for key, path := range paths {
		if path != "" {
			digests[key] = fmt.Sprintf("%x", sha256.Sum256([]byte(path)))
		}
	}
	return digests
}

func (p *preflight) checkOptionalFiles(context.Context) error {
	found := config.Problems(errors.Join(p.cfg.Missing(), p.cfg.CheckReceivers(), p.checkLastResortKey()))
	if p.occasion != AtReload {
		return joinProblems(found)
	}
	files := optionalFiles(p.cfg)
	return joinProblems(slices.DeleteFunc(found, func(problem *config.Problem) bool {
		digest, isFile := files[problem.Key]
		isOld := isFile && (p.last == nil || p.last.Files[problem.Key] == digest) // earlier releases kept no record
		return isOld || problem.Hint == stuck.Hint
	}))
}

func (p *preflight) checkLastResortKey() error {
	l := p.cfg.LastResort
	if l.MissedRounds == 0 {
		return nil
	}
	err := redact.CheckPath(l.KeyFile)
	if err == nil {
		_, err = gate.ReadKeys(l.KeyFile)
	}
	return p.problem("last_resort.key_file", err, installKeyAdvice)
}
