package fsm

// standstillTTL is how long a Standstill lasts unless renewed, in ms, so a dead member cannot block others for long.
const standstillTTL = 15_000

// Standstill is a member's turn to write a local chain snapshot, during which its node processes no blocks. Only one
// member has a turn at a time, and no turn begins while an operation needs the nodes. Since version 7.
type Standstill struct {
	Member string `json:"member"`
	Since  int64  `json:"since"`            // Unix ms
	Until  int64  `json:"until"`            // when it expires, or when it ended
	Halted bool   `json:"halted,omitempty"` // the pause is so long that the member must not get the lease
	Ended  bool   `json:"ended,omitempty"`
}

// Active reports whether the turn is in effect at the given time. A turn timestamped far in the future is not.
func (t Standstill) Active(at int64) bool {
	return !t.Ended && at < t.Until && t.Until-at <= 2*standstillTTL
}

// SetStandstill begins, renews or ends its proposer's turn. Since version 7.
type SetStandstill struct {
	Halted bool `json:"halted,omitempty"`
	End    bool `json:"end,omitempty"`
}

// Kind implements Command.
func (SetStandstill) Kind() string { return "standstill.set" }

func (c SetStandstill) apply(s *State, e Entry) error {
	t := s.Standstill
	if c.End {
		if t.Member != e.By {
			return ErrEnded.with("it is not the turn of %q", e.By)
		}
		s.Standstill = Standstill{Member: t.Member, Since: t.Since, Until: e.At, Ended: true}
		return nil
	}
	if t.Member != e.By || !t.Active(e.At) {
		if err := s.MayStandStill(e.By, e.At); err != nil {
			return err
		}
		t = Standstill{Member: e.By, Since: e.At}
	}
	_, moving := s.HandoffOf(e.By)
	holds := s.Lease.Open() && s.Lease.Holder == e.By
	if c.Halted && !t.Halted && (moving || holds) {
		return ErrHolds.with("%q", e.By)
	}
	t.Until = e.At + standstillTTL
	t.Halted = c.Halted
	s.Standstill = t
	return nil
}

// StandsStill reports whether the state allows a member's node to be stopped or halted at the given time.
func (s *State) StandsStill(member string, at int64) bool {
	_, stopped := s.Working(member)
	_, halted := s.Halted(member)
	return stopped || halted || (s.Standstill.Member == member && s.Standstill.Active(at))
}

// MayStandStill returns an error if a member's turn cannot begin.
func (s *State) MayStandStill(member string, at int64) error {
	if m, ok := s.Members[member]; !ok || !m.HasNode() {
		return ErrMember.with("%q", member)
	}
	if s.Standstill.Active(at) {
		return busyError("%q is taking a chain snapshot", s.Standstill.Member)
	}
	for _, o := range s.RunningOperations() {
		if o.needsNodes() && !s.waitsForHandoff(o) {
			return o.busyError()
		}
	}
	return nil
}

// waitsForHandoff reports whether a backup cannot stop its member's node, because that member has become the holder.
// Such a backup must not block the holder's Standstill, which moves production to another member.
func (s *State) waitsForHandoff(o Operation) bool {
	if o.Kind != KindBackup || o.Current().Name != StepPrepare {
		return false
	}
	return s.Lease.Open() && s.Lease.Holder == o.Task.Member && !s.MayInterrupt(o)
}

// needsNodes reports whether an operation stops or halts a node, or may do so with its next entry. Without the
// second case, a Standstill could begin after that entry's proposer had checked that none is active.
func (o Operation) needsNodes() bool {
	if o.Task != nil && !o.usesNodeData() {
		return false
	}
	switch step := o.Current(); step.Name {
	case StepQueued, StepStore:
		return false
	case StepTrigger, StepPrepare, StepFetch: // these may take days
		return step.Over()
	}
	return true
}
