package status

import (
	"maps"
	"slices"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// jobSummary returns nil if there is neither a job nor a refused job file.
func (s *Snapshot) jobSummary() *wire.JobSummary {
	sum := wire.JobSummary{Total: len(s.State.Jobs), Failing: []string{}, Disabled: []string{}}
	for _, host := range s.State.JobHosts {
		sum.RefusedFiles += len(host.Faults)
	}
	if sum.Total == 0 && sum.RefusedFiles == 0 {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(s.State.Jobs)) {
		j := s.State.Jobs[id]
		if j.Firing.Running() > 0 {
			sum.Running++
		}
		if j.Disabled {
			sum.Disabled = append(sum.Disabled, id)
		} else if j.Failures > 0 {
			sum.Failing = append(sum.Failing, id)
		}
	}
	return &sum
}

// jobIncidents returns each job's latest failure only, so that an unreliable job cannot crowd out a failover.
func jobIncidents(history []fsm.Event) (list []*incident) {
	latest := map[string]*incident{}
	for _, e := range history {
		switch last := latest[e.Subject]; {
		case e.Kind == "job.failing":
			e.Text = "job " + e.Subject + " started failing" + Prefixed(": ", e.Text)
			latest[e.Subject] = &incident{Event: e, rank: -1}
		case e.Kind == "job.recovered" && last != nil && last.Until == 0:
			last.Text += "; it has recovered"
			last.Since = last.At
			last.Until = e.At
		}
	}
	for _, id := range slices.Sorted(maps.Keys(latest)) {
		list = append(list, latest[id])
	}
	return list
}
