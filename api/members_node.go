package api

import (
	"fmt"
	"net/http"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// nodeRoute returns the route that runs one of node-manager's commands on the member that it names, and waits for it.
// Only that member can do so, and a member's certificate may not pass changes on.
func (s *Server) nodeRoute(name string, start func(*Request) (pendingCommand, error)) Route {
	return postWithoutBody("/cluster/members/:id/"+name, wire.Operate, func(r *Request) (Response, error) {
		state := s.state()
		id := r.PathValue("id")
		if err := checkMember(state, id); err != nil {
			return Response{}, err
		}
		if id != s.cfg.Self {
			return Response{}, newError(http.StatusConflict, fsm.ErrAsked.Rule,
				fmt.Sprintf("this is %s, which cannot %s the node of %s", s.cfg.Self, name, id),
				"send the request to "+state.Members[id].API)
		}
		if s.cfg.Halt == nil {
			return Response{}, s.errNoNode()
		}
		c, err := start(r)
		undone := s.undoOnFailure(r.Context(), c)
		if err == nil {
			err = s.awaitCommand(r, c, maxWait, undone)
		}
		return Response{Body: wire.NodeState{Member: id, Node: string(s.node().State)}}, err
	})
}
