package fsm

import "roundtable/chain"

// EndMaintenance ends a member's or the cluster's maintenance when it expires. Until must match the stored end time,
// because an operator may have extended it, and several members may believe that they are the leader. Requires entry
// version 5.
type EndMaintenance struct {
	Member string `json:"member,omitempty"`
	Until  int64  `json:"until"`
}

func (EndMaintenance) Kind() string { return "maintenance.end" }

func (c EndMaintenance) apply(s *State, e Entry) error {
	until := s.Cluster.MaintenanceUntil
	subject := s.Cluster.Name
	if c.Member != "" {
		until = s.Members[c.Member].Until
		subject = c.Member
	}
	switch {
	case c.Until == 0 || c.Until != until:
		return ErrEnded.with("no maintenance is set to end at %d", c.Until)
	case e.At < c.Until:
		return ErrDeadline.with("the maintenance has %d ms left", c.Until-e.At)
	}
	if c.Member == "" {
		s.Cluster.Maintenance = false
		s.Cluster.MaintenanceUntil = 0
	} else {
		m := s.Members[c.Member]
		m.Maintenance = false
		m.Until = 0
		s.Members = withMember(s.Members, m)
	}
	s.addHistory(e, "maintenance.ended", subject, "its time was over")
	return nil
}

// checkMaintenanceEnd refuses an end time that is in the past, or set without turning maintenance on.
func checkMaintenanceEnd(e Entry, on *bool, until int64) error {
	switch {
	case until == 0:
		return nil
	case on == nil || !*on:
		return ErrConfig.with("an end time requires turning maintenance on")
	case until <= e.At:
		return ErrConfig.with("the end time of the maintenance is in the past")
	}
	return nil
}

// untilText formats the end of maintenance for the history; "" if it is indefinite.
func untilText(until int64) string {
	if until == 0 {
		return ""
	}
	return " until " + chain.UTC(until)
}
