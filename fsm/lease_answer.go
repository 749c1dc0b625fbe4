package fsm

// This file defines the rules for the lease that a leader returns in response to an extension request [S16].
// That lease is committed, so the holder need not wait for its own log write.
//
// Tags like [S16] refer to the rules in docs/design/lease.md.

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
