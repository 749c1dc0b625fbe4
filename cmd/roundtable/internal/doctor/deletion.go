package doctor

import "roundtable/internal/feature/deletion"

// deletionCheck names the check that tests whether deleting from a store frees space.
const deletionCheck = "deletion"

// reportDeletion adds a report line for a store that destroys objects or keeps deleted ones, or may do so.
func (e *exam) reportDeletion(subject string, f deletion.Finding) {
	if err := f.Err(); err != nil {
		e.checkFor(deletionCheck, subject).failWith(err, "")
		return
	}
	statuses := map[deletion.Effect]Status{deletion.Expires: OK, deletion.Keeps: Warning, deletion.Unknown: Unknown}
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
