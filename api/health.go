package api

import (
	"cmp"
	"net/http"
	"strings"

	"roundtable/chain"
	"roundtable/cluster/control"
)

// healthRoles are the checks of GET /health/:role.
var healthRoles = []string{"live", "ready", "synced", "holder", "standby", "leader", "public", "yielded"}

// getHealth answers 200 or 503, with the reason in one line of text. It takes no token and waits for nothing.
func (s *Server) getHealth(r *http.Request) (answer, error) {
	why, known := s.health(r.PathValue("role"))
	switch {
	case !known:
		return answer{}, noHealth()
	case why != "":
		return answer{status: http.StatusServiceUnavailable, body: why}, nil
	}
	return answer{body: "ok"}, nil
}

// getChecks has the result of every check, a line for each. It answers 200 as long as the program does.
func (s *Server) getChecks(*http.Request) (answer, error) {
	var list []string
	for _, role := range healthRoles {
		why, _ := s.health(role)
		list = append(list, role+": "+cmp.Or(why, "ok"))
	}
	return answer{body: strings.Join(list, "\n")}, nil
}

// noHealth is the answer where there is no check; it names those there are.
func noHealth() *Error {
	return &Error{Status: http.StatusNotFound, Code: "unknown_path", Message: "there is no such health check", Hint: "the checks are: /health/" + strings.Join(healthRoles, ", /health/")}
}

// health returns why this member fails the check, "" if it passes.
//
//	live     the program answers
//	ready    it is a member, knows the leader, its node runs (a witness has none), and it is not about to stop
//	synced   its node is healthy and its head is near the best one
//	holder   it holds the lease, for the slot now
//	standby  it does not hold the lease, could be given it, and is not about to stop
//	leader   it leads the raft group
//	public   its own node answers the public API
//	yielded  it knows the leader, production is with a node outside of the cluster, and no member signs any more
func (s *Server) health(role string) (why string, known bool) {
	switch {
	case role == "live":
		return "", true
	case s.stopping.Load() && (role == "ready" || role == "standby"):
		return "this manager is stopping", true
	case role == "public":
		p := s.publicAPI()
		if p == nil {
			return "this member has no public API", true
		}
		return p.Closed, true
	}
	v := s.glance()
	own, member := v.state.Members[s.cfg.Self]
	m := v.member(s.cfg.Self)
	report := v.peers[s.cfg.Self].Report
	holds := v.held() && v.state.Lease.Holder == s.cfg.Self && m.Sealed == ""
	no := func(good bool, reason string) (string, bool) {
		if good {
			return "", true
		}
		return reason, true
	}
	switch {
	case role == "leader":
		return no(v.leading, "this member does not lead")
	case role == "yielded":
		return no(v.leader != "" && v.state.Yielded != nil && !v.held(), "the cluster is not known to have yielded")
	case !member:
		_, known := map[string]bool{"ready": true, "synced": true, "holder": true, "standby": true}[role]
		return "this manager has not joined the cluster yet", known
	}
	switch role {
	case "ready":
		if v.leader == "" {
			return "no leader is known", true
		}
		return no(own.Witness || m.Node == "running", words("the node is "+m.Node))
	case "synced":
		if !report.Fit {
			return "the node is not healthy: " + words(cmp.Or(report.Reason, "nothing is known of it yet")), true
		}
		if v.staleAndAlone(report.Head) {
			return "the head is old, and there is no other node to compare it with", true
		}
		return no(m.Lag <= syncedLag, "the head is behind")
	case "holder":
		return no(holds, "this member does not hold the lease")
	case "standby":
		if holds {
			return "this member holds the lease", true
		}
		return no(m.Fit, "not fit: "+m.Reason)
	}
	return "", false
}

// staleAndAlone reports whether the local node has had no block for more than a round while no other member's node can be
// seen. Its head is then the best one known, which says nothing.
func (v sight) staleAndAlone(head chain.Block) bool {
	round := chain.Slot(len(v.state.Round.Schedule)+1) * chain.WindowSlots
	return len(v.state.Round.Schedule) > 1 && head.Slot+round < v.slot() && control.OthersHead(v.state, v.peers, v.self) == 0
}

// syncedLag is how many slots behind the best head still counts as synced; as for candidates (cluster/control/fitness.go).
const syncedLag = 2
