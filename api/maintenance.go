package api

import (
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/fsm"
)

// Allowed length of a timed maintenance period.
const (
	minMaintenance = time.Minute
	maxMaintenance = 30 * day
)

func (s *Server) postMaintenance(r *Request) (Response, error) {
	var body wire.MaintenanceRequest
	if err := r.Decode(&body); err != nil {
		return Response{}, err
	}
	if body.On == nil {
		return Response{}, badInput(`such as {"on":true,"member":"m2"}; omit "member" for the whole cluster`,
			`"on" must be true or false`)
	}
	if err := checkOptionalMember(s.state(), body.Member); err != nil {
		return Response{}, err
	}
	var until int64
	switch d, err := durationField("for", body.For, minMaintenance, maxMaintenance); {
	case err != nil:
		return Response{}, err
	case d != 0 && !*body.On:
		return Response{}, badInput("omit it", `"for" applies only when maintenance is switched on`)
	case d != 0:
		until = s.cfg.Now().Add(d).UnixMilli()
	}
	var c fsm.Command = fsm.PatchCluster{Maintenance: body.On, Until: until}
	if body.Member != "" {
		c = fsm.SetMember{ID: body.Member, Maintenance: body.On, Until: until}
	}
	startsNode := !*body.On && s.source.snapshot().StoppedForMaintenance(body.Member)
	index, err := r.propose(body, c)
	state := s.state() // a repeated request reports the original end time
	until = state.Cluster.MaintenanceUntil
	if body.Member != "" {
		until = state.Members[body.Member].Until
	}
	set := wire.MaintenanceSet{Index: index, On: *body.On, Member: body.Member, Until: wire.FormatMillis(until)}
	if *body.On && body.Member != "" {
		set.Warning = stopWarning(s.source.snapshot(), body.Member)
	}
	if startsNode {
		set.Warning = "the node of " + body.Member + " was stopped, and starts now"
	}
	return Response{Body: set}, err
}

// stopWarning returns why a member's host must not be stopped for maintenance, or "".
func stopWarning(s *status.Snapshot, member string) string {
	if risk := s.StopRisk(member); risk != "" {
		return risk
	}
	for _, loss := range s.HostLosses() {
		for _, risk := range loss.Risks {
			if loss.Member != member || risk.Severity != wire.Warning {
				continue
			}
			if risk.Need != hostloss.Settings || s.RestartRisk(member) == "" { // prefer RestartRisk to a settings warning
				return "without the host of " + member + ", " + risk.Text
			}
		}
	}
	return s.RestartRisk(member)
}
