package manager

import (
	"context"
	"errors"
	"maps"
	"slices"

	"roundtable/cluster/sharedconf"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/jobs/action"
	"roundtable/jobs/spec"
	"roundtable/manager/transfer"
)

// movableJobs returns the jobs that any member may have to run, sorted by name.
func movableJobs(s *fsm.State) (jobs []fsm.JobSpec) {
	for _, id := range slices.Sorted(maps.Keys(s.Jobs)) {
		j := s.Jobs[id]
		orphaned := j.Spec.HasProgram && len(j.Files) == 0
		if !j.Disabled && !orphaned && j.Spec.Member == "" && j.Spec.Kind != fsm.JobWorker {
			jobs = append(jobs, j.Spec)
		}
	}
	return jobs
}

// summarizeJobs adds digests of this member's job scripts and keys to summary. The definitions themselves are
// compared through the raft log. It passes each path to use before it reads it.
func summarizeJobs(summary *sharedconf.Summary, dir string, jobs []fsm.JobSpec, use func(path string)) {
	if len(jobs) == 0 {
		return
	}
	spec.EachPath(dir, use)
	files, _ := spec.Read(dir)
	var scripts, keys []string
	complete := true
	for _, job := range jobs {
		for _, file := range spec.KeyFiles(job) {
			use(spec.Path(dir, file))
			key, err := config.ReadSecret(spec.Path(dir, file))
			keys = append(keys, key)
			complete = complete && err == nil
		}
		i := slices.IndexFunc(files, func(f spec.Job) bool { return f.Spec.ID == job.ID })
		if i < 0 {
			complete = complete && !job.HasProgram
			continue
		}
		// Later arguments may be host-specific credentials or data.
		if paths := transfer.ScriptsOf(files[i], dir); len(paths) > 0 {
			use(paths[0])
			text, err := config.ReadProgram(paths[0])
			isProgram := paths[0] == files[i].Command.Run[0] // an argument need not be a file
			scripts = append(scripts, text)
			complete = complete && (err == nil || !isProgram)
		}
	}
	if !complete {
		summary.Set(sharedconf.JobFiles, sharedconf.Missing)
		return
	}
	summary.Set(sharedconf.JobFiles, sharedconf.Hash(scripts...))
	summary.Set(sharedconf.JobKeys, sharedconf.Hash(keys...))
}

// chainRefusesJobKeys checks this member's keys against the permissions on the chain.
func (m *manager) chainRefusesJobKeys(ctx context.Context) (refused bool, probeErr error) {
	state, _ := m.cluster.View()
	sender := action.New(action.Config{Node: m.local.Client, Dir: m.cfg.Jobs.Dir, BlockKeys: m.local.BlockKeys})
	for _, job := range movableJobs(state) {
		if job.Kind != fsm.JobAction {
			continue
		}
		err := sender.CheckKeys(ctx, job)
		if _, ok := errors.AsType[*action.Problem](err); ok {
			return true, nil
		}
		probeErr = errors.Join(probeErr, err)
	}
	return false, probeErr
}
