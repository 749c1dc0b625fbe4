package fsm

// GrantHandoff moves the lease for a handoff whose source cannot transfer it: the holder is dead, cut off, or has
// released the lease. It is validated as a Grant, so it begins after the current range and takes no slot from the
// holder [S3]. The handoff must name this target and must not have transferred yet; the same commit moves it to its
// start step. Since version 6.
type GrantHandoff struct {
	Grant     Grant  `json:"grant"`
	Operation uint64 `json:"operation"`
	Deadline  int64  `json:"deadline"` // of the start step, Unix ms
}

// Kind implements Command.
func (GrantHandoff) Kind() string { return "handoff.grant" }

func (c GrantHandoff) minVersion() uint32 { return c.Grant.minVersion() }

func (c GrantHandoff) apply(s *State, e Entry) error {
	o, ok := s.Operation(c.Operation)
	if !ok || o.Handoff == nil {
		return ErrOperation.with("%d is not a handoff", c.Operation)
	}
	// The transfer starts a new epoch, so a handoff still in the current epoch has not transferred yet.
	if h := o.Handoff; h.To != c.Grant.Holder || h.Epoch != s.Lease.Epoch {
		return ErrHandoff.with("operation %d hands epoch %d over to %q, not epoch %d to %q",
			o.ID, h.Epoch, h.To, s.Lease.Epoch, c.Grant.Holder)
	}
	if err := s.moveOperation(e, o.ID, "", StepStart, c.Grant.Holder, c.Deadline); err != nil {
		return err
	}
	return c.Grant.apply(s, e)
}
