package fsm

import "slices"

// Transaction is the signed transaction of an action job. It is committed before it is sent, and every retry sends the
// same bytes, which a chain accepts only once [J4].
type Transaction struct {
	ID        string `json:"id"`
	Packed    []byte `json:"packed"`
	Signature string `json:"signature"`
	Expires   int64  `json:"expires"` // Unix ms; no later block can include it
	LIB       uint32 `json:"lib"`     // its reference block; only later blocks can include it

	Cosignatures []string `json:"cosignatures,omitempty"` // signatures of additional keys. Since version 7
}

// CommitTransaction stores an attempt's transaction. It is refused if the firing already has one.
type CommitTransaction struct {
	ID      string      `json:"id"`
	Attempt uint64      `json:"attempt"`
	Tx      Transaction `json:"tx"`
}

// ExpireTransaction drops a transaction that can never take effect, so that the action may be signed again. If the job
// is disabled or out of retries, the attempt and the firing end instead, since they were only waiting for the
// transaction.
type ExpireTransaction struct {
	ID      string `json:"id"`
	Attempt uint64 `json:"attempt"`
	Tx      string `json:"tx"`
	// Searched is the time of an irreversible block (Unix ms). The proposer has searched up to it without finding Tx.
	Searched int64 `json:"searched"`
}

func (CommitTransaction) Kind() string { return "job.sign" }

func (c CommitTransaction) minVersion() uint32 { return versionIf(7, len(c.Tx.Cosignatures) > 0) }

func (ExpireTransaction) Kind() string { return "job.expire" }

func (c CommitTransaction) apply(s *State, _ Entry) error {
	const maxSignature = 128
	tooLong := func(signature string) bool { return encodedSize(signature) > maxSignature }
	j, _, err := s.attempt(c.ID, c.Attempt)
	switch {
	case err != nil:
		return err
	case j.Spec.Kind != JobAction || !isSHA256(c.Tx.ID) || tooLong(c.Tx.Signature),
		len(c.Tx.Cosignatures) >= maxSigners || slices.ContainsFunc(c.Tx.Cosignatures, tooLong):
		return ErrReport.with("%q is not an action job, or the transaction is malformed", c.ID)
	case len(c.Tx.Packed) > MaxTransaction:
		return ErrReport.with("the transaction has %d bytes; the limit is %d", len(c.Tx.Packed), MaxTransaction)
	case j.Firing.Tx != nil:
		return ErrTransaction.with("%s is still unresolved", j.Firing.Tx.ID)
	case j.InDoubt(), j.NeedsProof():
		return ErrJobInDoubt.with("%q", c.ID)
	}
	unresolved := 0
	for _, other := range s.Jobs {
		if other.Firing != nil && other.Firing.Tx != nil {
			unresolved++
		}
	}
	switch {
	case s.HasTransaction(c.Tx.ID):
		return ErrJobStale.with("another firing has signed the same bytes")
	case unresolved >= MaxTransactions:
		return ErrJobLimit.with("%d transactions are waiting for an irreversible block", unresolved).
			withHint("wait for finality; if it has stopped, see: roundtable status")
	}
	j.Firing.Tx = &c.Tx
	s.putJob(j)
	return nil
}

// HasTransaction reports whether a firing has or had this transaction. Two identical actions that are signed at the
// same head block produce the same bytes, which would take effect once and be counted twice.
func (s *State) HasTransaction(id string) bool {
	for _, j := range s.Jobs {
		if (j.Firing != nil && j.Firing.Tx != nil && j.Firing.Tx.ID == id) ||
			slices.ContainsFunc(j.Results, func(r JobResult) bool { return r.Text == id }) {
			return true
		}
	}
	return false
}

func (c ExpireTransaction) apply(s *State, e Entry) error {
	j, p, err := s.attempt(c.ID, c.Attempt)
	switch {
	case err != nil:
		return err
	case j.Firing.Tx == nil || j.Firing.Tx.ID != c.Tx:
		return ErrJobStale.with("%q has no transaction %q", c.ID, c.Tx)
	case c.Searched <= j.Firing.Tx.Expires:
		return ErrTransaction.with("%s has not expired yet", c.Tx)
	}
	j.Firing.Tx = nil
	switch {
	case j.InDoubt(): // another transaction of this firing may have taken effect
		p.Attempt = nil
		p.Ended = e.At
	case p.Failures > j.Spec.Retries:
		s.endFiring(&j, e, JobResult{Outcome: JobFailed, Attempt: c.Attempt})
	case j.Disabled:
		j.Firing.Text = "the job was disabled, and its transaction has expired"
		s.endFiring(&j, e, JobResult{Outcome: JobCanceled, Attempt: c.Attempt})
	}
	s.putJob(j)
	return nil
}
