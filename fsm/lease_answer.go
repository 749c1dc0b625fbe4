package fsm

// A holder's own log write may be slow. The lease that a leader returns in response to an extension request is already
// committed, so the holder need not wait for that write. This file has the rules for using such an answer [S16].

// IsNewerLeaseAnswer reports whether a returned lease supersedes an earlier one. Responses can arrive in any order.
func IsNewerLeaseAnswer(answer, earlier Lease) bool {
	return answer.Epoch > earlier.Epoch || (answer.Epoch == earlier.Epoch && answer.Last > earlier.Last)
}

// ExtendByLeaseAnswer returns the applied lease plus any extensions in the answer. It only ever moves the end of an open lease: any
// other change must come from this member's own log.
func ExtendByLeaseAnswer(applied, answer Lease) Lease {
	if applied.Open() && answer.Open() && answer.Epoch == applied.Epoch && answer.Incarnation == applied.Incarnation {
		applied.Last = max(applied.Last, answer.Last)
	}
	return applied
}
