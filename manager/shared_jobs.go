package manager

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cluster/sharedconf"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/jobs/action"
	"roundtable/jobs/spec"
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
		if paths := scriptsOf(files[i], dir); len(paths) > 0 {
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

// scriptsOf returns the paths in the jobs folder that a job's command names but does not write to.
func scriptsOf(job spec.Job, dir string) []string {
	if job.Command == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(job.Command.Run, job.Command.Remove), func(arg string) bool {
		return !fsutil.InsideByLinksOfDir(dir, arg) || isUnder(arg, job.Command.Write...)
	})
}

func isUnder(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return fsutil.InsideByName(dir, path) })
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

// SharedJobFiles returns the files that another member needs to run a home's jobs: the jobs folder's contents, and keys
// stored elsewhere. It omits hidden files, job output, and files named only by jobs pinned to this member.
func SharedJobFiles(c *config.Config) (paths []string, err error) {
	dir := c.Jobs.Dir
	jobs, refused := spec.Read(dir)
	if len(refused) > 0 {
		return nil, refused[0]
	}
	var local, needed []string
	for _, job := range jobs {
		var keys []string
		for _, file := range spec.KeyFiles(job.Spec) {
			keys = append(keys, spec.Path(dir, file))
		}
		named := slices.Concat(keys, scriptsOf(job, dir), []string{filepath.Join(dir, job.Spec.ID+".toml")})
		if job.Spec.Member == c.Manager.ID {
			local = append(local, named...)
		} else {
			needed = append(needed, named...)
		}
		if job.Spec.Member == "" {
			paths = append(paths, keys...)
		}
		if job.Command != nil {
			local = append(local, job.Command.Write...)
		}
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(dir, name)
		switch {
		case name == "." && errors.Is(err, fs.ErrNotExist):
			return nil
		case name == "." || err != nil:
			return err
		case entry.IsDir() && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		}
		wanted := slices.Contains(needed, path) || (!strings.HasPrefix(entry.Name(), ".") && !isUnder(path, local...))
		if info, err := os.Stat(path); wanted && err == nil && info.Mode().IsRegular() {
			paths = append(paths, path)
		}
		return nil
	})
	paths = append(paths, filesInside(dir, needed)...) // the walk enters no linked or hidden folder
	slices.Sort(paths)
	return slices.Compact(paths), err
}

// filesInside returns those paths that are regular files in dir, spelled so that they start with dir.
func filesInside(dir string, paths []string) (files []string) {
	for _, path := range paths {
		name, inside := fsutil.Inside(dir, path)
		if info, err := os.Stat(path); inside && err == nil && info.Mode().IsRegular() {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}
