package spec

import (
	"maps"
	"slices"
)

// Read reads a jobs folder once, and returns its jobs and the files that Files would reject.
func Read(dir string) (jobs []Job, refused []*Error) {
	found := readFolder(dir)
	if found.err != nil {
		return nil, []*Error{found.err}
	}
	for _, name := range slices.Sorted(maps.Keys(found.files)) {
		var job Job
		problem := found.files[name].err
		if problem == nil {
			job, problem = parse(jobID(name), found.files[name].text, dir)
		}
		if problem != nil {
			refused = append(refused, problem)
			continue
		}
		jobs = append(jobs, job)
	}
	return jobs, refused
}
