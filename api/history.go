package api

import (
	"slices"
	"strconv"

	"roundtable/api/status"
	"roundtable/api/wire"
)

// getHistory lists events, newest first. With ?incidents=true it lists one event per incident instead.
func (s *Server) getHistory(r *Request) (Response, error) {
	history, query := s.state().History, r.URL.Query()
	incidents, limit := query.Get("incidents"), len(history)
	if incidents != "" && incidents != "true" && incidents != "false" {
		return Response{}, badInput("?incidents=true", "incidents must be true or false, not %.32q", incidents)
	}
	if text := query.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return Response{}, badInput("such as ?limit=20", "limit must be a positive number, not %.32q", text)
		}
		limit = min(limit, n)
	}
	if incidents == "true" {
		list := status.Incidents(history, s.cfg.Now().UnixMilli())
		return Response{Body: list[:min(limit, len(list))]}, nil
	}
	list := []wire.Event{}
	for _, e := range slices.Backward(history[len(history)-limit:]) {
		list = append(list, status.Event(e))
	}
	return Response{Body: list}, nil
}
