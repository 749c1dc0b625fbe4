package fsm

import (
	"cmp"
	"maps"
	"slices"
)

// Worker is a remote worker that has asked for work.
type Worker struct {
	Can    []string `json:"can"`              // its capabilities, matched against JobSpec.Needs
	Actor  string   `json:"actor,omitempty"`  // its token, from the entry
	Via    string   `json:"via"`              // the member that it contacted
	Seen   int64    `json:"seen"`             // Unix ms; renewed about once a minute
	Served uint64   `json:"served,omitempty"` // log index of its last attempt; the lowest gets work first
	// Ended is the report that ended its last attempt. It lets the worker resend a report whose response was lost.
	Ended LastReport `json:"ended,omitzero"`
}

// LastReport identifies a report that ended an attempt.
type LastReport struct {
	Attempt uint64     `json:"attempt"`
	Order   uint32     `json:"order"`
	End     AttemptEnd `json:"end"`
}

// WorkOf returns the job and the piece that a worker is working on. A worker has at most one attempt at a time.
func (s *State) WorkOf(worker string) (Job, Piece, bool) {
	for _, j := range s.Jobs {
		if j.Firing == nil {
			continue
		}
		for _, p := range j.Firing.Pieces {
			if p.Attempt != nil && worker != "" && p.Attempt.On.Worker == worker {
				return j, p, true
			}
		}
	}
	return Job{}, Piece{}, false
}

func (s *State) workerBusy(name string) bool {
	_, _, busy := s.WorkOf(name)
	return busy
}

// PutWorker registers or renews a worker. At the limit, it replaces a worker that has been silent for ten minutes.
// While a worker has an attempt, no other token may use its name.
type PutWorker struct {
	Name string   `json:"name"`
	Can  []string `json:"can"`
}

// JobHost is a member's report on its ability to run jobs.
type JobHost struct {
	Faults []FileFault `json:"faults,omitempty"` // its rejected job files
	// Unconfined explains why its kernel cannot isolate commands from the manager's keys; "" if it can.
	Unconfined string `json:"unconfined,omitempty"`
}

// FileFault says why a file in jobs.d was rejected.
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
		stored.Faults = append(stored.Faults, FileFault{jobText(f.File, maxShortText), jobText(f.Problem, maxJobText)})
	}
	return stored
}

func (c PutWorker) apply(s *State, e Entry) error {
	const forgetAfter = 10 * 60 * 1000
	invalid := func(name string) bool { return !IsValidJobName(name) }
	if invalid(c.Name) || len(c.Can) == 0 || len(c.Can) > MaxAbilities || slices.ContainsFunc(c.Can, invalid) {
		return ErrJob.with("a worker needs a name and 1 to %d abilities, each of up to %d lowercase letters, digits, "+
			"'-' or '_'", MaxAbilities, MaxJobID)
	}
	w, known := s.Workers[c.Name]
	if known && w.Actor != clip(e.Actor) && s.workerBusy(c.Name) {
		return ErrWorker.with("%q is registered by %s", c.Name, w.Actor)
	}
	if !known && len(s.Workers) >= MaxWorkers {
		gone := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Workers)), func(name string) bool {
			return e.At-s.Workers[name].Seen < forgetAfter || s.workerBusy(name)
		})
		if len(gone) == 0 {
			return ErrJobLimit.with("%d workers", MaxWorkers).
				withHint("reuse a name that roundtable job workers lists, or stop a worker: its place is free after 10 minutes")
		}
		s.Workers = without(s.Workers, slices.MinFunc(gone, func(a, b string) int {
			return cmp.Compare(s.Workers[a].Seen, s.Workers[b].Seen)
		}))
	}
	w.Can = c.Can
	w.Actor = clip(e.Actor)
	w.Via = e.By
	w.Seen = e.At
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

func (s *State) forgetJobHost(member string) {
	s.JobHosts = without(s.JobHosts, member)
	for _, j := range s.Jobs {
		if _, ok := j.Files[member]; ok {
			j.Files = without(j.Files, member)
			s.putJob(j)
		}
	}
}
