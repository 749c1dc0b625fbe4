package status

import (
	"maps"
	"slices"

	"roundtable/api/wire"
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
