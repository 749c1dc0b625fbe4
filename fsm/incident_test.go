package fsm

import (
	"strings"
	"testing"
)

func lost(subject string) NoteIncident {
	return NoteIncident{Name: MemberLost, Subject: subject, Text: "not heard", Since: 3000}
}

func noted(c ...Command) func(testing.TB) *State { return then(leased, with(c...)) }

// quorumLost is an outage of two seconds.
func quorumLost(since int64) NoteIncident {
	return NoteIncident{Name: QuorumLost, Text: "nobody could sign", Since: since, Until: since + 2000}
}

var incidentRules = []rule{
	{name: "a member is lost", on: leased, do: lost("b"), check: func(s *State) bool {
		h := history(s)
		return h.Kind == MemberLost && h.Subject == "b" && h.Text == "not heard" && h.Since == 3000 && h.Until == 0 && s.Level == 5
	}},
	{name: "a member is lost twice", on: noted(lost("b")), do: lost("b"), want: ErrTold},
	{name: "another member is lost", on: noted(lost("b")), do: lost("c"), check: func(s *State) bool { return history(s).Subject == "c" }},
	{name: "a member is back", on: noted(lost("b")), do: NoteIncident{Name: MemberBack, Subject: "b", Since: 3000, Until: 9000}, check: func(s *State) bool { return history(s).Until == 9000 }},
	{name: "a member is back that was there", on: leased, do: NoteIncident{Name: MemberBack, Subject: "b", Since: 3000, Until: 9000}, want: ErrTold},
	{name: "a member is lost, and it is said when it ends", on: leased, do: NoteIncident{Name: MemberLost, Subject: "b", Since: 3000, Until: 9000}, want: ErrConfig},
	{name: "a stranger is lost", on: leased, do: lost("x"), want: ErrMember},
	{name: "nobody is lost", on: leased, do: lost(""), want: ErrMember},
	{name: "an incident of another name", on: leased, do: NoteIncident{Name: "lease.granted", Since: 1}, want: ErrConfig},

	{name: "the quorum was lost", on: leased, do: quorumLost(3000), check: func(s *State) bool { return history(s).Since == 3000 && history(s).Until == 5000 }},
	{name: "the quorum was lost, told again", on: noted(quorumLost(3000)), do: quorumLost(3000), want: ErrTold},
	{name: "the quorum was lost again", on: noted(quorumLost(3000)), do: quorumLost(9000), check: func(s *State) bool { return count(s, QuorumLost) == 2 }},
	{name: "the quorum is lost for ever", on: leased, do: NoteIncident{Name: QuorumLost, Since: 3000}, want: ErrConfig},
	{name: "the quorum was lost backwards", on: leased, do: NoteIncident{Name: QuorumLost, Since: 3000, Until: 2999}, want: ErrConfig},
	{name: "the quorum of a member", on: leased, do: NoteIncident{Name: QuorumLost, Subject: "b", Since: 3000, Until: 4000}, want: ErrMember},

	{name: "joined to the line before", on: noted(quorumLost(3000), lost("b")), do: change(quorumLost(3000), func(c *NoteIncident) { c.Until, c.Times, c.Joins = 9000, 2, 7 }), check: func(s *State) bool {
		return count(s, QuorumLost) == 1 && count(s, MemberLost) == 1 && history(s).Times == 2 && history(s).Until == 9000 && history(s).Index == 9
	}},
	{name: "joined to a line of something else", on: noted(quorumLost(3000), lost("b")), do: change(quorumLost(3000), func(c *NoteIncident) { c.Joins = 8 }), want: ErrTold},
	{name: "joined twice", on: noted(quorumLost(3000), change(quorumLost(3000), func(c *NoteIncident) { c.Joins = 7 })), do: change(quorumLost(3000), func(c *NoteIncident) { c.Joins = 7 }), want: ErrTold},
}

func count(s *State, kind string) (n int) {
	for _, e := range s.History {
		if e.Kind == kind {
			n++
		}
	}
	return n
}

func TestFailoverNamesTheLostHolder(t *testing.T) {
	s := must(t, leased(t), grantOf(2, "b", inc("b", 0), 108, 111, Failover("a", "not heard since 12:00:00 UTC")))
	if from, ok := history(s).Failover(); !ok || from != "a" || !strings.HasSuffix(history(s).Text, ": failover from a: not heard since 12:00:00 UTC") {
		t.Errorf("got %q, %v from %+v; want a failover from a, with its reason ending the text", from, ok, history(s))
	}
	s = must(t, s, grantOf(3, "b", inc("b", 0), 112, 115, "the holder's range was used up"))
	if from, ok := history(s).Failover(); ok {
		t.Errorf("%q was lost by %+v", from, history(s))
	}
}

func TestAJobRunsOnceForEachTimeThatAnIncidentHappens(t *testing.T) {
	begins := NoteIncident{Name: ProductionWithheld, Subject: "a", Since: 5000}
	ends := change(begins, func(c *NoteIncident) { c.Until = 9000 })
	twice := func(c NoteIncident) NoteIncident { return change(c, func(c *NoteIncident) { c.Times = 2 }) }
	back := NoteIncident{Name: MemberBack, Subject: "b", Since: 3000, Until: 9000}
	for name, c := range map[string]struct {
		on      string
		version uint32
		notes   []NoteIncident // each replaces the one before
		want    int
	}{
		"it goes on":          {ProductionWithheld, EntryVersion, []NoteIncident{begins}, 1},
		"it has ended":        {ProductionWithheld, EntryVersion, []NoteIncident{begins, ends}, 1},
		"it happened twice":   {ProductionWithheld, EntryVersion, []NoteIncident{begins, ends, twice(begins), twice(ends)}, 2},
		"a second outage":     {QuorumLost, EntryVersion, []NoteIncident{quorumLost(3000), twice(quorumLost(3000))}, 2},
		"a return":            {MemberBack, EntryVersion, []NoteIncident{twice(lost("b")), twice(back)}, 1},
		"a log of version 12": {ProductionWithheld, 12, []NoteIncident{begins, ends}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := walkJob(t, leased(t), putJob(scheduled(JobSchedule{On: c.on})))
			s.Level = min(s.Level, c.version)
			m := s.Members["b"]
			m.EntryVersion = c.version
			s.Members = withKey(s.Members, "b", m)
			for _, note := range c.notes {
				note.Joins = s.Incident(note.Name, note.Subject).Index
				s = must(t, s, note)
			}
			if got := len(s.Jobs["j"].Queue); got != c.want {
				t.Errorf("got %d runs, want %d", got, c.want)
			}
		})
	}
}
