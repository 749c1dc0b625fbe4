package runner

import (
	"context"
	"fmt"

	"roundtable/internal/child"
	"roundtable/internal/logkey"
)

// Outcomes passed to the hook that runs after an operation.
const (
	outcomeDone   = "done"
	outcomeFailed = "failed"
)

// preHook runs backup.pre_hook once per operation. If it fails, the node is not stopped.
func (b *backups) preHook(ctx context.Context, j *journal) error {
	hook := b.cfg().Backup.PreHook
	if hook == "" || j.Hooked {
		return nil
	}
	if err := b.runHook(ctx, hook, j, ""); err != nil {
		return fmt.Errorf("nothing was stopped, because the hook failed: %w", err)
	}
	b.log.Info("the hook before an operation on a backup has run", "hook", hook)
	j.Hooked = true
	return b.save(j, "note the hook")
}

// postHook runs backup.post_hook, at most once per operation. A failure raises an alarm but undoes nothing.
func (b *backups) postHook(ctx context.Context, j *journal, outcome string) {
	hook := b.cfg().Backup.PostHook
	if hook == "" || j.Over {
		return
	}
	j.Over = true
	if err := b.save(j, "note the last hook"); err != nil {
		b.log.Warn("a hook is not run", logkey.Text, "cannot update the backup journal, so backup.post_hook is skipped",
			logkey.Err, err)
		return
	}
	b.runPostHook(ctx, hook, j, outcome)
}

func (b *backups) runPostHook(ctx context.Context, hook string, j *journal, outcome string) {
	if err := b.runHook(context.WithoutCancel(ctx), hook, j, outcome); err != nil {
		b.log.Error("the hook after an operation on a backup failed", logkey.Err, err)
		b.alarm("backup", "", fmt.Sprintf("backup.post_hook failed after %s %d: %v", j.Kind, j.Operation, err))
		return
	}
	b.log.Info("the hook after an operation on a backup has run", "hook", hook)
}

func (b *backups) runHook(ctx context.Context, hook string, j *journal, outcome string) error {
	if err := b.cfg().CheckProgram(hook); err != nil {
		return err
	}
	c := b.cfg()
	ctx, cancel := context.WithTimeout(ctx, c.Backup.HookTimeout.D())
	defer cancel()
	_, err := child.Hook{Path: hook, Log: b.log, Env: []string{
		"ROUNDTABLE_KIND=" + j.Kind, fmt.Sprintf("ROUNDTABLE_OPERATION=%d", j.Operation), "ROUNDTABLE_BACKUP=" + j.Backup,
		"ROUNDTABLE_REPOSITORY=" + j.Repository, "ROUNDTABLE_MEMBER=" + c.Manager.ID, "ROUNDTABLE_HOME=" + c.Manager.Home,
		"ROUNDTABLE_DATA=" + c.Node.DataDir, "ROUNDTABLE_OUTCOME=" + outcome,
	}}.Run(ctx)
	return err
}
