package fsm

import "slices"

// The incidents that no other log entry records. Each is also an Event.Kind.
const (
	MemberLost         = "member.lost"         // a member became unreachable
	MemberBack         = "member.back"         // it is reachable again
	QuorumLost         = "quorum.lost"         // nobody could sign, because the managers had no leader
	ProductionWithheld = "production.withheld" // a holder's nodeos refused to produce
	ChainLost          = "chain.lost"          // no node got the other producers' blocks. Since version 13
)

// NoteIncident adds an incident to the history. A duplicate is refused, whichever member reports it. If Joins is set,
// the incident replaces the newest related event, so that recurring incidents do not fill the history. Since version 5.
type NoteIncident struct {
	Name    string `json:"name"`
	Subject string `json:"subject,omitempty"` // the member; "" for the quorum and the chain
	Text    string `json:"text"`
	Since   int64  `json:"since"`           // Unix ms
	Until   int64  `json:"until,omitempty"` // 0: ongoing
	Times   int    `json:"times,omitempty"` // number of merged incidents
	Joins   uint64 `json:"joins,omitempty"` // Index of the event that this one replaces

	Details Details `json:"details,omitzero"` // version 6
}

func (NoteIncident) Kind() string { return "incident.note" }

func (c NoteIncident) minVersion() uint32 {
	return max(c.Details.minVersion(), versionIf(OutagesSince, c.Name == ChainLost))
}

func (c NoteIncident) clipped() Command {
	c.Text, c.Details = clip(c.Text), c.Details.clipped()
	return c
}

// relatedKinds returns the event kinds that describe the same condition; nil for an unknown incident.
func relatedKinds(name string) []string {
	switch name {
	case MemberLost, MemberBack:
		return []string{MemberLost, MemberBack}
	case QuorumLost, ProductionWithheld, ChainLost:
		return []string{name}
	}
	return nil
}

// Incident returns the newest event related to an incident; zero if there is none.
func (s *State) Incident(name, subject string) Event {
	kinds := relatedKinds(name)
	for i := len(s.History) - 1; i >= 0; i-- {
		e := &s.History[i] // not copied, since controllers ask several times a slot
		if slices.Contains(kinds, e.Kind) && e.Subject == subject {
			return *e
		}
	}
	return Event{}
}

func (c NoteIncident) apply(s *State, e Entry) error {
	_, member := s.Members[c.Subject]
	last := s.Incident(c.Name, c.Subject)
	open := c.Name == MemberLost || c.Name == ProductionWithheld || c.Name == ChainLost
	ofCluster := c.Name == QuorumLost || c.Name == ChainLost
	switch {
	case relatedKinds(c.Name) == nil:
		return ErrConfig.with("unknown kind of incident %q", clip(c.Name))
	case ofCluster != (c.Subject == ""), c.Subject != "" && !member:
		return ErrMember.with("%q", clip(c.Subject))
	case c.Since <= 0, c.Until == 0 && !open, c.Until != 0 && c.Until < c.Since, c.Until != 0 && c.Name == MemberLost, c.Times < 0:
		return ErrConfig.with("an incident's times or count are out of range: from %d to %d, %d times",
			c.Since, c.Until, c.Times)
	case c.Joins != 0 && c.Joins != last.Index:
		return ErrTold.with("its latest event is from entry %d, not %d", last.Index, c.Joins)
	case c.Joins == 0 && last.Kind == c.Name && (last.Until == 0 || last.Since == c.Since):
		return ErrTold.with("in entry %d", last.Index)
	case c.Name == MemberBack && last.Kind != MemberLost:
		return ErrTold.with("%q is not recorded as lost", c.Subject)
	}
	if c.Joins != 0 {
		s.History = slices.DeleteFunc(slices.Clone(s.History), func(o Event) bool { return o.Index == last.Index && o.Kind == last.Kind && o.Subject == last.Subject })
	}
	line := Event{
		Kind: c.Name, Subject: c.Subject, Text: c.Text, Since: c.Since, Until: c.Until, Times: c.Times, Data: c.Details,
	}
	if c.onlyUpdates(last) && s.useVersion(silentUpdatesSince) {
		s.appendLine(e, line)
		return nil
	}
	s.record(e, line)
	return nil
}

// silentUpdatesSince is the first entry version in which updating an incident's line triggers no job.
const silentUpdatesSince = 13

// onlyUpdates reports whether a note rewrites the last line, such as to add its end, and tells of no new occurrence.
func (c NoteIncident) onlyUpdates(last Event) bool {
	return c.Joins != 0 && c.Name == last.Kind && max(c.Times, 1) <= max(last.Times, 1)
}

// Failover returns the reason for a grant that replaces a lost holder.
func Failover(lost, why string) string { return "failover from " + lost + reasonSuffix(why) }

// Failover returns the lost holder if the event is a failover grant.
func (e Event) Failover() (lost string, ok bool) {
	if d := e.Details(); e.Kind == "lease.granted" && d.Cause == CauseFailover {
		return d.Lost, true
	}
	return "", false
}
