package api

import (
	"slices"
	"strconv"

	"roundtable/api/status"
	"roundtable/api/wire"
)

// getHistory lists events, newest first. With ?incidents=true it lists one event per incident instead.
func (s *Server) getHistory(r *Request) (Response, error) {
	history := s.state().History
	query := r.URL.Query()
	incidents := query.Get("incidents")
	if incidents != "" && incidents != "true" && incidents != "false" {
		return Response{}, badInput("?incidents=true", "incidents must be true or false, not %.32q", incidents)
	}
	limit, err := listLimit(r, len(history))
	if err != nil {
		return Response{}, err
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

// getTimeline lists the incidents and the planned changes, newest first.
func (s *Server) getTimeline(r *Request) (Response, error) {
	list := status.Timeline(s.state(), s.cfg.Now().UnixMilli())
	limit, err := listLimit(r, len(list))
	return Response{Body: list[:limit]}, err
}

// listLimit returns the value of ?limit=, capped at length.
func listLimit(r *Request, length int) (int, error) {
	text := r.URL.Query().Get("limit")
	if text == "" {
		return length, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, badInput("such as ?limit=20", "limit must be a positive number, not %.32q", text)
	}
	return min(length, n), nil
}
