package fsm

// The state discards the oldest entries of its lists. A reader must not take such a list for the whole past, so these
// methods return the time from which a list is complete, in Unix ms. They return 0 if nothing can be missing.

// HistoryCompleteSince is for State.History, which retains some older incidents too.
func (s *State) HistoryCompleteSince() int64 {
	recent, complete := s.RecentHistory()
	if complete {
		return 0
	}
	return recent[0].At
}

// OperationsCompleteSince is for State.Operations.
func (s *State) OperationsCompleteSince() int64 {
	if len(s.Operations) < maxOperations {
		return 0
	}
	for _, o := range s.Operations {
		if o.Outcome != Running { // a running operation is kept, however old
			return o.Started
		}
	}
	return 0
}

// LeasesCompleteSince is for State.Past.
func (s *State) LeasesCompleteSince() int64 {
	if len(s.Past) < maxPast {
		return 0
	}
	return s.Past[0].First.UnixMilli()
}

// HoursCompleteSince is for Round.Hours.
func (s *State) HoursCompleteSince() int64 {
	if len(s.Round.Hours) < maxHours {
		return 0
	}
	return s.Round.Hours[0].At
}

// ResultsCompleteSince is for Job.Results.
func (j Job) ResultsCompleteSince() int64 {
	if len(j.Results) < maxJobResults || j.Results[0].Firing == 1 {
		return 0
	}
	return j.Results[0].Ended
}
