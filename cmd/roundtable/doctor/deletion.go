package doctor

import "roundtable/backup/store"

// deletionCheck names the check that tests whether deleting from a store frees space.
const deletionCheck = "deletion"

// reportDeletion adds a report line for a store that destroys objects or keeps deleted ones, or may do so.
func (e *exam) reportDeletion(subject string, f store.DeletionFinding) {
	if err := f.Err(); err != nil {
		e.checkFor(deletionCheck, subject).failWith(err, "")
		return
	}
	statuses := map[store.DeletionEffect]Status{
		store.DeletionExpires: OK, store.DeletionKeeps: Warning, store.DeletionUnknown: Unknown,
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
