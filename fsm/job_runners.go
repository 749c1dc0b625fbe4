package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// Worker is a remote worker that has asked for work.
type Worker struct {
	Can    []string `json:"can"`              // its abilities, which JobSpec.Needs names
	Actor  string   `json:"actor,omitempty"`  // its token; the entry's
	Via    string   `json:"via"`              // the member that it asked
	Seen   int64    `json:"seen"`             // Unix ms; renewed about once a minute
	Served uint64   `json:"served,omitempty"` // index of its last attempt: the lowest is next in turn
}

// PutWorker registers or renews a worker. At the limit, it replaces one that has been silent for ten minutes.
type PutWorker struct {
	Name string   `json:"name"`
	Can  []string `json:"can"`
}

// JobHost is what a member says about running jobs.
type JobHost struct {
	Faults []FileFault `json:"faults,omitempty"` // its refused job files
	// Unconfined is why its kernel cannot keep commands from the manager's keys; "": it can.
	Unconfined string `json:"unconfined,omitempty"`
}

// FileFault is the reason why a file in jobs.d was refused.
type FileFault struct {
	File    string `json:"file"`
	Problem string `json:"problem"`
}

// PutJobHost replaces the proposer's JobHost.
type PutJobHost struct {
	Host JobHost `json:"host"`
}

func (PutWorker) Kind() string { return "job.worker" }

func (PutJobHost) Kind() string { return "job.host" }

func (c PutJobHost) clipped() Command {
	c.Host = c.Host.Clipped()
	return c
}

// Clipped returns h as the state stores it.
func (h JobHost) Clipped() JobHost {
	stored := JobHost{Unconfined: jobText(h.Unconfined, maxJobText)}
	for _, f := range h.Faults[:min(len(h.Faults), maxFileFaults)] {
		stored.Faults = append(stored.Faults, FileFault{jobText(f.File, maxOlderText), jobText(f.Problem, maxJobText)})
	}
	return stored
}

func (c PutWorker) apply(s *State, e Entry) error {
	const forgetAfter = 10 * 60 * 1000
	invalid := func(name string) bool { return !JobName(name) }
	if invalid(c.Name) || len(c.Can) == 0 || len(c.Can) > MaxAbilities || slices.ContainsFunc(c.Can, invalid) {
		return ErrJob.with("a worker needs a name and 1 to %d abilities, each of up to %d lowercase letters, digits, "+
			"'-' or '_'", MaxAbilities, MaxJobID)
	}
	w, known := s.Workers[c.Name]
	if !known && len(s.Workers) >= MaxWorkers {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(s.Workers)), func(a, b string) int {
			return cmp.Or(cmp.Compare(s.Workers[a].Seen, s.Workers[b].Seen), cmp.Compare(a, b))
		})
		if e.At-s.Workers[oldest].Seen < forgetAfter {
			return ErrJobLimit.with("%d workers", MaxWorkers)
		}
		s.Workers = without(s.Workers, oldest)
	}
	w.Can, w.Actor, w.Via, w.Seen = c.Can, cut(e.Actor, maxRunner), e.By, e.At
	s.Workers = withKey(s.Workers, c.Name, w)
	return nil
}

func (c PutJobHost) apply(s *State, e Entry) error {
	if _, ok := s.Members[e.By]; !ok {
		return ErrMember.with("%q", e.By)
	}
	s.JobHosts = withKey(s.JobHosts, e.By, c.Host.Clipped())
	return nil
}

// forgetJobHost drops what a removed member said about jobs.
func (s *State) forgetJobHost(member string) {
	s.JobHosts = without(s.JobHosts, member)
	for _, j := range s.Jobs {
		if _, ok := j.Files[member]; ok {
			j.Files = without(j.Files, member)
			s.putJob(j)
		}
	}
}
