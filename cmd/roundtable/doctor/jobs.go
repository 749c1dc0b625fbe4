package doctor

import (
	"context"
	"slices"
	"strings"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/node/nodeapi"
)

func (l line) addVerdict(v manager.Verdict) {
	switch {
	case v.Problem != "":
		l.fail(v.Hint, "%s", v.Problem)
	case v.Warning != "":
		l.warn(v.Hint, "%s", v.Warning)
	case v.Unchecked != "":
		l.unknown("%s", v.Unchecked)
	default:
		l.ok("%s", v.Passed)
	}
}

func (e *exam) listJobs(ctx context.Context) {
	if e.cluster != nil && e.cluster.Jobs != nil {
		list, err := e.manager.Jobs(ctx)
		e.jobs = list.Jobs
		e.jobsErr = err
	}
}

func (e *exam) checkJobs(ctx context.Context) {
	var api *nodeapi.Client
	if e.chain.unusableReason() == "" {
		api = e.chain.api
	}
	for _, v := range manager.CheckJobs(ctx, e.cfg, api, e.keys, e.actionJobsWithoutFile()) {
		e.checkFor("job", v.Subject).addVerdict(v)
	}
}

// actionJobsWithoutFile returns the cluster's action jobs that have no job file. Each member that may run such a job
// needs the job's key.
func (e *exam) actionJobsWithoutFile() (specs []fsm.JobSpec) {
	if !e.cfg.HasNode() {
		return nil
	}
	if e.jobsErr != nil {
		e.checkFor("job", "").unknown("the cluster's jobs cannot be listed: %v", e.jobsErr)
	}
	for _, job := range e.jobs {
		d := job.Definition
		if d.Action == nil || job.FromFile || job.Disabled {
			continue
		}
		spec := fsm.JobSpec{ID: job.ID, Kind: job.Kind, Member: d.Member, Action: actionSpec(*d.Action)}
		for _, a := range d.MoreActions {
			spec.MoreActions = append(spec.MoreActions, actionSpec(a))
		}
		specs = append(specs, spec)
	}
	return specs
}

func actionSpec(a wire.JobAction) fsm.ActionSpec {
	spec := fsm.ActionSpec{Account: a.Account, Name: a.Name, KeyFile: a.KeyFile, Data: string(a.Data), NotYet: a.NotYet}
	spec.Actor, spec.Permission, _ = strings.Cut(a.Permission, "@")
	for _, s := range a.Cosigners {
		actor, permission, _ := strings.Cut(s.Permission, "@")
		spec.Cosigners = append(spec.Cosigners, fsm.Signer{Actor: actor, Permission: permission, KeyFile: s.KeyFile})
	}
	return spec
}

func (e *exam) checkLastResort(ctx context.Context) {
	l := e.checkFor("last resort", "")
	if e.cfg.LastResort.MissedRounds == 0 ||
		e.skipIfInvalid(l, "last_resort.apis", "last_resort.chain_id",
			"last_resort.key_file", "last_resort.permission") {
		return
	}
	v := manager.CheckLastResort(ctx, e.cfg, e.keys, e.Host.Now)
	if v.Problem == "" && v.Warning == "" && e.awaitsReload("last_resort") {
		v.Warning = "the running manager does not have these settings yet"
		v.Hint = "roundtable reload"
	}
	l.addVerdict(v)
}

// awaitsReload reports whether the running manager has yet to apply a section of config.toml.
func (e *exam) awaitsReload(section string) bool {
	return e.running && e.cluster != nil && slices.ContainsFunc(e.cluster.Alerts, func(a wire.Alert) bool {
		return a.Code == alert.SettingWaits && a.Member == e.cfg.Manager.ID && a.Subject == section
	})
}
