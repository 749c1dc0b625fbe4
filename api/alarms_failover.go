package api

import "strings"

// excludedStandbys returns the members that could take over if an operator had not excluded them, when that leaves none.
func (v sight) excludedStandbys() (ids []string) {
	for _, id := range v.state.MemberIDs() {
		switch m := v.state.Members[id]; {
		case v.role(m) != RoleStandby || v.state.Unconfirmed(id):
		case m.Maintenance || m.Paused || m.NoFailover:
			ids = append(ids, id)
		default:
			return nil
		}
	}
	return ids
}

// failoverOff reports whether an operator's settings keep production from moving when the holder fails.
func (v sight) failoverOff() bool {
	return v.state.Cluster.Maintenance || len(v.excludedStandbys()) > 0
}

// standbyAlarm reports that no standby is fit. That may be over in a moment, unless an operator has excluded all of them.
func (v sight) standbyAlarm(say sayer, planned bool) {
	const text = "no fit standby: if the holder fails, production stops"
	if ids := v.excludedStandbys(); len(ids) > 0 {
		say(noStandby, text+"; automatic failover is OFF, since maintenance, a pause or nofailover excludes %s", strings.Join(ids, ", ")).
			severity(Warning)
		return
	}
	say(noStandby, text).planned(planned)
}

// maintenanceAlarms report maintenance. That of the cluster is a warning from the start, even if it ends by itself.
func (v sight) maintenanceAlarms(say sayer) {
	if c := v.state.Cluster; c.Maintenance {
		say(maintenanceOn, "maintenance is on%s: automatic failover is OFF", until(c.MaintenanceUntil)).
			sinceAbout(v.lasting("cluster.set", c.Name, "maintenance true")).severity(Warning)
	}
	for _, id := range v.state.MemberIDs() {
		m := v.state.Members[id]
		if m.Maintenance {
			say(maintenanceOn, "member %s is in maintenance%s: only a planned handoff moves the lease there", id, until(m.Until)).of(id).
				sinceAbout(v.lasting("member.set", id, "maintenance true")).planned(m.Until != 0).
				hint("roundtable maintenance off --member %s", id)
		}
		if m.Paused {
			say(maintenanceOn, "member %s is paused: only a planned handoff moves the lease there", id).of(id).about("production").
				sinceAbout(v.lasting("member.set", id, "paused true")).
				hint("POST /v1/safely_resume_production to the member that is to produce")
		}
	}
}
