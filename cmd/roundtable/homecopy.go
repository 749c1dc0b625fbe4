package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"roundtable/api/alert"
	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/backup"
	"roundtable/backup/worker"
	"roundtable/cluster/sharedconf"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/target"
	"roundtable/cmd/roundtable/term"
	"roundtable/config"
	"roundtable/internal/difference"
	"roundtable/internal/hint"
	"roundtable/manager"
	"roundtable/manager/transfer"
	"roundtable/node/keeper"
)

const copySettingsExample = "roundtable home export | ssh bp2 roundtable home import"

func homeExportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export", Short: "Export the shared settings to stdout", Args: cobra.NoArgs,
		Long: `Writes the settings for notifications, backups, jobs, finalizer switching and the last resort to
stdout, with their files, for roundtable home import on another host. The export is encrypted with
the cluster's gossip key, unless TLS is off. It never contains this member's identity, the CA key,
or a block-signing or BLS key.`,
		Example: copySettingsExample,
	}
	addHomeFlag(cmd)
	groups := cmd.Flags().StringSlice("only", nil, "export only these `GROUPS`, such as notifications")
	completeFlag(cmd, "only", oneOf(sharedconf.Groups()...))
	return interactive(cmd, func(cmd *cobra.Command, _ []string, con *console) error {
		for _, group := range *groups {
			if !slices.Contains(sharedconf.Groups(), group) {
				return exit.Usagef("the groups are "+strings.Join(sharedconf.Groups(), ", "), "there is no group %q", group)
			}
		}
		if err := checkMemberHost(cmd); err != nil {
			return err
		}
		if term.Columns(con.stdout) > 0 {
			return exit.Usagef("pipe it: "+copySettingsExample,
				"an export contains secrets, so it is not written to a terminal")
		}
		if err := con.loadServiceEnvironment(homeOf(cmd)).Err; err != nil {
			con.err.Line("warning: settings from the service's environment may be missing: %v", err)
		}
		c, err := loadConfigAsOwner(homeOf(cmd))
		if err != nil {
			return err
		}
		export, err := transfer.Export(c, *groups...)
		if err == nil {
			_, err = con.stdout.Write(export)
		}
		return err
	})
}

// importResult is the machine-readable output of home import.
type importResult struct {
	*transfer.Plan
	Written  bool `json:"written"`
	Reloaded bool `json:"reloaded"`
}

func homeImportCommand() *cobra.Command {
	cmd := atHome(&cobra.Command{
		Use: "import", Short: "Apply settings exported by another member",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return exit.Usagef("to import a file, redirect it: < FILE", "the export is read from stdin, not from an argument")
			}
			return nil
		},
		Long: `Reads an export from stdin, checks the result as config check would, and lists what it changes.
Replaced files go to the home's "replaced" folder. Other settings, comments, and the groups in
manager.own_settings stay as they are. Nothing outside the home is written. An import that would drop
a setting or a key lists it, and needs --yes.

[finalizer] and [last_resort] need a reload, which keeps nodeos running. The command does that too,
unless it could cost slots or apply an unrelated change.`,
		Example: copySettingsExample + "\n" + copySettingsExample + " --dry-run",
	}, importSettings)
	cmd.Flags().Bool("dry-run", false, "check and list the changes, but do not make them")
	return withDropsYes(cmd)
}

func importSettings(cmd *cobra.Command, _ []string, con *console) error {
	if term.Columns(con.stdin) > 0 {
		return exit.Usagef("on the other host, run: "+copySettingsExample, "the export must come from a pipe or a file")
	}
	before, err := loadConfigAsOwner(homeOf(cmd))
	if before == nil { // an invalid config is tolerated, since the import may fix it
		return err
	}
	plan, err := transfer.Prepare(before, con.stdin, func(repository string) bool {
		return keyMayOpenRepository(cmd.Context(), before.Backup.Repositories[repository])
	})
	if err != nil {
		return fmt.Errorf("nothing was imported: %w", err)
	}
	for _, warning := range plan.Warnings {
		con.err.Line("warning: %s", warning)
	}
	result := importResult{Plan: plan}
	if dryRun, _ := cmd.Flags().GetBool("dry-run"); !dryRun {
		drops := difference.Difference{Dropped: plan.Drops}
		if err := con.confirmDrops(cmd.Context(), "the import from "+plan.From, drops); err != nil {
			return err
		}
		if err := plan.Apply(con.now()); err != nil {
			return err
		}
		result.Written = len(plan.Changes) > 0
		err = result.reloadIfNeeded(cmd.Context(), con, before)
	}
	return errors.Join(err, con.showValue(result, result.print))
}

// importRequestTimeout limits a query to a store, or the request for the local manager's status.
const importRequestTimeout = 10 * time.Second

// keyMayOpenRepository returns false only if the repository is known to be missing or to use a different key. On error
// of any other kind it returns true, so the key is kept.
func keyMayOpenRepository(ctx context.Context, settings config.Repository) bool {
	ctx, cancel := context.WithTimeout(ctx, importRequestTimeout)
	defer cancel()
	r, err := configuredRepository("", settings).flags.repository()
	if err == nil {
		err = runJob(ctx, worker.Job{Do: worker.DoList, Names: true, Repository: r}, func(worker.Line) {})
	}
	return !errors.Is(err, backup.ErrNoRepository) && !errors.Is(err, backup.ErrKey)
}

func (r *importResult) print(w *term.Printer) {
	for _, c := range r.Changes {
		w.Line("%s", strings.TrimSuffix(fmt.Sprintf("%-8s%s: %s", c.Action, c.Subject, c.Detail), ": "))
	}
	for _, setting := range r.Drops {
		w.Line("%-8s%s", "drop", setting)
	}
	switch {
	case len(r.Changes) == 0 && len(r.Warnings) > 0:
		w.Line("nothing was changed, but the settings still differ from those on %s", r.From)
	case len(r.Changes) == 0:
		w.Line("nothing to change: the settings exported by %s are already in place", r.From)
	case !r.Written:
		w.Line("dry run: the settings of %s are valid here, and nothing was changed", r.From)
	case r.Kept != "":
		w.Line("imported the settings of %s; the previous files are in %s", r.From, r.Kept)
	default:
		w.Line("imported the settings of %s", r.From)
	}
	if r.Reloaded {
		w.Line("reloaded the manager")
	}
	for _, note := range r.Notes {
		w.Line("note: %s", note)
	}
}

// topicsNeedingReload are the shared sections of config.toml that a manager reads only when it starts.
var topicsNeedingReload = map[string]sharedconf.Topic{
	"finalizer": sharedconf.Finalizer, "last_resort": sharedconf.LastResort,
}

// reloadIfNeeded applies the imported settings, including any left pending by an earlier import.
func (r *importResult) reloadIfNeeded(ctx context.Context, con *console, before *config.Config) error {
	ctx, cancel := context.WithTimeout(ctx, reloadTimeout)
	defer cancel()
	after, err := before.Again()
	if err != nil || !manager.IsRunning(ctx, after) {
		return err
	}
	cl, err := target.Profile{Home: after.Manager.Home}.Connect(client.Config{}, con.stdin, con.now)
	if err != nil {
		return err
	}
	defer cl.Close()
	statusCtx, cancelStatus := context.WithTimeout(ctx, importRequestTimeout)
	defer cancelStatus()
	status, statusErr := cl.Overview(statusCtx)
	waiting, blocker := assessReload(status.Alerts, after.Manager.ID, before.Changes(after, config.Live),
		after.Manager.OwnSettings)
	switch _, keeperErr := keeper.Inspect(after.Manager.Home); {
	case !waiting && len(before.Changes(after, config.AtManager)) == 0:
		return nil
	case statusErr != nil || keeperErr != nil:
		blocker = "the manager does not answer"
	}
	if blocker != "" {
		r.Notes = append(r.Notes, "some settings are waiting for a reload, which was skipped because "+blocker+
			"; when convenient, run: roundtable reload")
		return nil
	}
	check := strictestCheck(ctx, cl)
	if err := keeper.Reload(ctx, after.Manager.Home); err != nil {
		return hint.With(fmt.Errorf("the settings were saved, but the reload failed: %w", err), "see the service's log")
	}
	r.Reloaded = true
	return awaitCheck(ctx, con, cl, check)
}

// assessReload reports whether a member's shared settings need a reload, and any reason not to reload automatically.
// imported lists the changed config keys that normally apply at once; a manager may defer even these until a reload.
// own is manager.own_settings.
func assessReload(alerts []wire.Alert, member string, imported, own []string) (waiting bool, blocker string) {
	risks := []string{wire.AlertNoQuorumMargin, wire.AlertNoStandby, wire.AlertOneMember, wire.AlertTwoMembers}
	for _, a := range alerts {
		if slices.Contains(risks, a.Code) {
			blocker = "it may cost slots (" + a.Summary + ")"
		}
		if a.Code != alert.SettingWaits || a.Member != member {
			continue
		}
		if topic, ok := topicsNeedingReload[a.Subject]; ok && !slices.Contains(own, topic.Group()) {
			waiting = true
			continue
		}
		inSection := func(key string) bool { return strings.HasPrefix(key, a.Subject+".") }
		isUnrelated := func(word string) bool {
			return inSection(word) && !slices.Contains(imported, strings.TrimSuffix(word, ","))
		}
		hasImported := slices.ContainsFunc(imported, inSection)
		waiting = waiting || hasImported
		if !hasImported || slices.ContainsFunc(strings.Fields(a.Text), isUnrelated) { // the text lists the waiting keys
			blocker = "it would also apply your change to [" + a.Subject + "]"
		}
	}
	return waiting, blocker
}
