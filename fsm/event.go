package fsm

import "fmt"

// Event is one record (a line) of the cluster's history.
type Event struct {
	Index   uint64 `json:"index"` // log index of the entry that caused it
	At      int64  `json:"at"`    // Unix ms, the proposer's clock
	Kind    string `json:"kind"`  // such as "lease.granted"
	By      string `json:"by"`    // the member that proposed it
	Subject string `json:"subject"`
	Text    string `json:"text,omitempty"`  // human-readable; code should use Details
	Actor   string `json:"actor,omitempty"` // who requested it; absent for the cluster's own actions
	Since   int64  `json:"since,omitempty"` // Unix ms: when the reported event began. Since version 5
	Until   int64  `json:"until,omitempty"` // when it ended, if it had a duration. Since version 5
	Times   int    `json:"times,omitempty"` // how often it happened, if more than once. Since version 5

	// Data is written once the log has an entry of version 6. Read it through Details, which covers older lines too.
	Data Details `json:"data,omitzero"`
}

// Details returns the event's typed content, parsing it from the text of older events.
func (e Event) Details() Details {
	if e.Data != (Details{}) {
		return e.Data
	}
	return parseLegacyEvent(e)
}

func (s *State) addHistory(e Entry, kind, subject, format string, args ...any) {
	s.record(e, Event{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// record adds a line to the history, and queues the jobs that it triggers.
func (s *State) record(e Entry, line Event) {
	line = s.appendLine(e, line)
	if s.Level >= detailsVersion {
		s.queueEvent(line)
	}
}

// appendLine adds a line to the history, and returns it as stored. Until the log has a version 6 entry, a member may run
// an older binary, so appendLine must behave like it: store no details, and keep only recent lines.
func (s *State) appendLine(e Entry, line Event) Event {
	line.Index = e.Index
	line.At = e.At
	line.By = clip(e.By)
	line.Actor = clip(e.Actor)
	line.Kind = clip(line.Kind)
	line.Subject = clip(line.Subject)
	line.Text = clip(line.Text)
	if s.Level < detailsVersion {
		line.Data = Details{}
		s.History = appendBounded(s.History, line, maxHistory)
		return line
	}
	line.Data = line.Data.clipped()
	s.History = appendRetaining(s.History, line)
	return line
}
