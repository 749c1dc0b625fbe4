package api

import (
	"context"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

func (s *Server) getClusterVersion(*Request) (Response, error) {
	return Response{Body: s.source.quickSnapshot().ClusterVersion()}, nil
}

// postFinalize finalizes an upgrade of Roundtable if every member is confirmed to run the new version.
func (s *Server) postFinalize(r *Request) (Response, error) {
	changed := true // stays true if Change replays an earlier request's result
	_, err := r.Change(nil, func(ctx context.Context, key string) (uint64, error) {
		snap := s.source.quickSnapshot()
		v := snap.ClusterVersion()
		switch {
		case v.Finalized:
			changed = false
			return snap.State.Index, nil
		case !v.Ready:
			return 0, control.Refuse(fsm.ErrNotYet, status.Obstacles(v),
				"nothing was changed; every member must run the new version: upgrade or start each one, or remove lost members")
		}
		c := fsm.FinalizeUpgrade{Version: v.Newest, Members: map[string]string{}}
		for id, m := range snap.State.Members {
			c.Members[id] = m.Incarnation
		}
		return s.cfg.Control.Change(ctx, c, key)
	})
	return Response{Body: wire.Finalized{Changed: changed, Version: s.source.quickSnapshot().ClusterVersion()}}, err
}
