package nodebackup

import (
	"context"
	"fmt"
	"strings"

	"roundtable/logkey"
	"roundtable/node"
)

// Outcomes passed to the hook that runs after an operation.
const (
	outcomeDone   = "done"
	outcomeFailed = "failed"
)

// before runs the operator's hook once per operation; if it fails, the node is not stopped.
func (r *Runner) before(ctx context.Context, j *journal) error {
	hook := r.cfg().Backup.PreHook
	if hook == "" || j.Hooked {
		return nil
	}
	lines, err := r.runHook(ctx, hook, j, "")
	if err != nil {
		return fmt.Errorf("nothing was stopped, because the hook failed: %w", err)
	}
	r.log.Info("the hook before an operation on a backup has run", "hook", hook, "said", strings.Join(lines, " | "))
	j.Hooked = true
	return r.save(j, "note the hook")
}

// after runs the operator's second hook, at most once per operation and only if the first one could have run. Its failure undoes nothing and raises
// an alarm.
func (r *Runner) after(ctx context.Context, j *journal, outcome string) {
	hook := r.cfg().Backup.PostHook
	if hook == "" || j.Over {
		return
	}
	j.Over = true
	if err := r.save(j, "note the last hook"); err != nil {
		r.log.Warn("a hook is not run", logkey.Err, err)
		return
	}
	lines, err := r.runHook(context.WithoutCancel(ctx), hook, j, outcome)
	if err != nil {
		r.log.Error("the hook after an operation on a backup failed", logkey.Err, err)
		r.alarm("backup", "", fmt.Sprintf("backup.post_hook failed after %s %d: %v", j.Kind, j.Operation, err))
		return
	}
	r.log.Info("the hook after an operation on a backup has run", "hook", hook, "said", strings.Join(lines, " | "))
}

func (r *Runner) runHook(ctx context.Context, hook string, j *journal, outcome string) ([]string, error) {
	if err := r.cfg().CheckProgram(hook); err != nil {
		return nil, err
	}
	c := r.cfg()
	ctx, cancel := context.WithTimeout(ctx, c.Backup.HookTimeout.D())
	defer cancel()
	return node.RunHook(ctx, hook, nil, []string{
		"ROUNDTABLE_KIND=" + j.Kind, fmt.Sprintf("ROUNDTABLE_OPERATION=%d", j.Operation), "ROUNDTABLE_BACKUP=" + j.Backup,
		"ROUNDTABLE_REPOSITORY=" + j.Repository, "ROUNDTABLE_MEMBER=" + c.Manager.ID, "ROUNDTABLE_HOME=" + c.Manager.Home,
		"ROUNDTABLE_DATA=" + c.Node.DataDir, "ROUNDTABLE_OUTCOME=" + outcome,
	})
}
