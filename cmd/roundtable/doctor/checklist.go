package doctor

import (
	"context"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/fsm"
)

// checklist is the manual section that explains how to set up Missing items.
const checklist = "install.md#production-checklist"

// Names of the checks that also appear in the host-loss table.
const (
	notificationsCheck = "notifications"
	planCheck          = "backup plan"
)

// checkChecklist checks that the production checklist's items are set up, not that they work.
func (e *exam) checkChecklist(ctx context.Context) {
	if e.cfg.HasNode() {
		e.checkReceivers()
	}
	if !e.running || e.cluster == nil {
		return
	}
	if f := e.cluster.Finality; e.cfg.MaySign() && e.cfg.Finalizer.KeyFile == "" && f != nil && f.State == "active" {
		e.checkFor("finalizer", "").missing("add [finalizer] to config.toml",
			"this member cannot move your vote when the host with the active key fails")
	}
	for _, a := range e.cluster.Alerts {
		if a.Code == "settings_differ" && a.Member == e.cfg.Manager.ID {
			e.checkFor("settings", "").missing("see operate.md#copy-settings-to-another-host in the manual",
				"%s", a.Summary)
		}
	}
	e.checkCAKeyCopies()
	e.checkFirstBackup()
	e.checkRecord()
	e.checkPlans(ctx)
	if !e.cluster.NoProducer {
		e.checkClaim()
	}
	if !e.cfg.Plain() {
		e.checkPrometheus(ctx)
	}
}

func (e *exam) checkReceivers() {
	const untested = "configured; try it with roundtable notify test"
	switch l := e.checkFor(notificationsCheck, ""); {
	case !e.cfg.Notify.Active():
		l.missing("set notify.webhook_file or notify.on_event", "%s has no chat or pager for alerts", e.cfg.Manager.ID)
	case !e.skipIfInvalid(l, "notify.webhook_file", "notify.on_event", "notify.format"):
		l.ok("a receiver is " + untested)
	}
	switch l := e.checkFor("heartbeat", ""); {
	case e.cfg.Notify.HeartbeatFile == "":
		l.missing("set notify.heartbeat_file", "this member has no outside monitor to notice if all hosts go down")
	case !e.skipIfInvalid(l, "notify.heartbeat_file"):
		l.ok("a monitor is " + untested)
	}
}

// checkCAKeyCopies reports Missing if too few members have the CA key. It cannot see other copies. Keeping the key
// offline is a valid choice, so this check never affects the exit code.
func (e *exam) checkCAKeyCopies() {
	const fix = "see security.md#ca in the manual"
	switch l, last := e.checkFor("ca key", ""), hostloss.LastWithCAKey(*e.cluster); {
	case hostloss.NobodyHasCAKey(*e.cluster):
		l.missing(fix, "no member has it, so no host can join and no certificate is renewed")
	case last != "":
		l.missing(fix, "only %s is known to have it; to replace that host, you would need another copy", last)
	}
}

func (e *exam) checkFirstBackup() {
	l := e.checkFor("backup", "")
	for _, b := range e.cluster.Backups {
		if b.Good > 0 {
			l.ok("the newest good %s backup in %s is %s", b.Kind, b.Repository, b.Last)
			return
		}
	}
	l.missing("roundtable backup create --kind snapshot --wait", "the cluster has no good backup")
}

// checkRecord says whether the cluster could be restored after the loss of all hosts.
func (e *exam) checkRecord() {
	const byHand = "keep copies of config.toml, nodeos.ini, jobs.d and the files that they name, and of the output of " +
		"roundtable config get and roundtable plan list"
	switch l, r := e.checkFor("record", ""), e.cluster.Record; {
	case r == nil: // there is no repository, or the cluster is held; other lines say so
	case e.cfg.Plain():
		l.missing(byHand, "without TLS there is no CA key, so the cluster cannot save itself")
	case !e.cfg.TLS.Renew && r.SavedAt == "":
		l.missing(byHand, "with your own CA, no member has the CA key, so the cluster cannot save itself")
	case r.Problem != "":
		l.missing("see backups.md#the-clusters-record in the manual", "the cluster cannot save itself: %s", r.Problem)
	case r.SavedAt == "":
		l.missing("run this again in a minute", "the cluster has not saved itself yet")
	default:
		l.ok("the cluster saved itself at %s; a restore needs your copy of tls/ca.key", r.SavedAt)
	}
}

func (e *exam) checkPlans(ctx context.Context) {
	plans, err := e.manager.Plans(ctx)
	if err != nil {
		e.checkFor(planCheck, "").unknown("the cluster's plans cannot be listed: %v", err)
		return
	}
	plans = slices.DeleteFunc(plans, func(p wire.Plan) bool { return p.Disabled || p.Action != string(fsm.KindBackup) })
	if len(plans) == 0 {
		e.checkFor(planCheck, "").missing("roundtable plan add snapshots --kind snapshot --every 6h",
			"no backups are scheduled")
	}
	for _, p := range plans {
		l := e.checkFor(planCheck, p.ID)
		mayRunHere := e.cfg.HasNode() && (p.Member == "" || p.Member == e.cfg.Manager.ID)
		if _, known := e.cfg.Backup.Repositories[p.Repository]; mayRunHere && !known {
			l.missing("see operate.md#copy-settings-to-another-host in the manual",
				"%s does not have the repository %s", e.cfg.Manager.ID, p.Repository)
			continue
		}
		l.ok("it schedules %s backups to %s", p.Kind, p.Repository)
	}
}

// checkClaim looks for a job that claims rewards. It matches "claim" in job and action names, because the action
// differs between chains, and a job may send it by running a command.
func (e *exam) checkClaim() {
	l := e.checkFor("claim", "")
	if e.jobsErr != nil {
		l.unknown("the cluster's jobs cannot be listed: %v", e.jobsErr)
		return
	}
	isClaim := func(a wire.JobAction) bool { return strings.Contains(a.Name, "claim") }
	for _, job := range e.jobs {
		d := job.Definition
		sends := (d.Action != nil && isClaim(*d.Action)) || slices.ContainsFunc(d.MoreActions, isClaim)
		if !job.Disabled && (sends || strings.Contains(job.ID, "claim")) {
			l.ok("the job %s is enabled", job.ID)
			return
		}
	}
	l.missing("see jobs.md#claim-rewards in the manual", "no job claims your rewards")
}

// checkPrometheus looks for the token that the checklist creates. A manager keeps no record of who scrapes it.
func (e *exam) checkPrometheus(ctx context.Context) {
	l := e.checkFor("prometheus", "")
	tokens, err := e.manager.Tokens(ctx)
	named := func(t wire.Token) bool { return strings.Contains(strings.ToLower(t.Name), "prometheus") }
	tokens = slices.DeleteFunc(tokens, func(t wire.Token) bool {
		expires, err := time.Parse(time.RFC3339, t.Expires) // empty if it never expires
		return err == nil && !expires.After(e.Host.Now())
	})
	switch {
	case err != nil:
		l.unknown("the cluster's tokens cannot be listed: %v", err)
	case slices.ContainsFunc(tokens, named):
		l.ok("it has a token; its targets page shows whether it can reach the members")
	default:
		l.missing("roundtable token create prometheus --role read", `no valid token has "prometheus" in its name`)
	}
}

// lossesWithSetupNotes returns the table of what losing each host would break, with a note for each feature that is not
// set up. Losing a host cannot break such a feature, so the table would otherwise show "ok".
func (r Report) lossesWithSetupNotes() []wire.HostLoss {
	needs := map[string]string{notificationsCheck: hostloss.Notify, planCheck: hostloss.Backups}
	losses := slices.Clone(r.HostLosses)
	for _, c := range r.Checks {
		need, inTable := needs[c.Name]
		if !inTable || c.Status != Missing {
			continue
		}
		for i, loss := range losses {
			if !slices.ContainsFunc(loss.Risks, func(risk wire.Risk) bool { return risk.Need == need }) {
				note := wire.Risk{Need: need, Severity: wire.Info, Text: c.Detail}
				losses[i].Risks = append(slices.Clip(loss.Risks), note)
			}
		}
	}
	return losses
}
