package doctor

import (
	"context"
	"strings"

	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/node"
)

func (l line) verdict(v manager.Verdict) {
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

func (e *exam) checkJobs(ctx context.Context) {
	var api *node.Client
	if e.chain.unusable() == "" {
		api = e.chain.api
	}
	for _, v := range manager.CheckJobs(ctx, e.cfg, api, e.keys, e.addedActions(ctx)) {
		e.about("job", v.Subject).verdict(v)
	}
}

// addedActions returns the cluster's action jobs that have no file. Each member that may run one needs its key.
func (e *exam) addedActions(ctx context.Context) (specs []fsm.JobSpec) {
	if e.cluster == nil || e.cluster.Jobs == nil || !e.cfg.HasNode() {
		return nil
	}
	list, err := e.manager.Jobs(ctx)
	if err != nil {
		e.about("job", "").unknown("the cluster's jobs cannot be listed: %v", err)
	}
	for _, job := range list.Jobs {
		a := job.Definition.Action
		if a == nil || job.FromFile || job.Disabled {
			continue
		}
		actor, permission, _ := strings.Cut(a.Permission, "@")
		specs = append(specs, fsm.JobSpec{ID: job.ID, Kind: job.Kind, Member: job.Definition.Member, Action: fsm.ActionSpec{
			Account: a.Account, Name: a.Name, Actor: actor, Permission: permission, KeyFile: a.KeyFile, Data: string(a.Data),
		}})
	}
	return specs
}

func (e *exam) checkLastResort(ctx context.Context) {
	l := e.about("last resort", "")
	if e.cfg.LastResort.MissedRounds == 0 ||
		e.blocked(l, "last_resort.apis", "last_resort.chain_id", "last_resort.key_file", "last_resort.permission") {
		return
	}
	l.verdict(manager.CheckLastResort(ctx, e.cfg, e.keys, e.Host.Now))
}
