package doctor

import "roundtable/internal/feature/deletion"

// deletionCheck names the check that tests whether deleting from a store frees space.
const deletionCheck = "deletion"

// reportDeletion adds a report line for a store that keeps deleted objects, or may do so.
func (e *exam) reportDeletion(subject string, f deletion.Finding) {
	statuses := map[deletion.Effect]Status{
		deletion.Expires: OK, deletion.Keeps: Warning, deletion.Destroys: Warning, deletion.Unknown: Unknown,
	}
	status, ok := statuses[f.Effect]
	if !ok {
		return
	}
	fix := f.Hint
	if f.Rule != "" {
		fix += ": " + f.Rule
	}
	e.checkFor(deletionCheck, subject).add(status, fix, "%s", f.Detail)
}
