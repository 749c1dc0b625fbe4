package api

import (
	"slices"
	"strconv"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
)

// getHistory lists events, newest first. With ?incidents=true it lists one event per incident instead.
func (s *Server) getHistory(r *Request) (Response, error) {
	state := s.state()
	incidents := r.URL.Query().Get("incidents")
	if incidents != "" && incidents != "true" && incidents != "false" {
		return Response{}, badInput("?incidents=true", "incidents must be true or false, not %.32q", incidents)
	}
	if incidents == "true" {
		return limited(r, status.Incidents(state, s.cfg.Now().UnixMilli()))
	}
	list := []wire.Event{}
	for _, e := range slices.Backward(state.History) {
		list = append(list, status.Event(e))
	}
	return limited(r, list)
}

// getTimeline lists the incidents and the planned changes, newest first.
func (s *Server) getTimeline(r *Request) (Response, error) {
	return limited(r, status.Timeline(s.state(), s.cfg.Now().UnixMilli()))
}

// limited responds with as many entries of a list as ?limit= allows.
func limited[T any](r *Request, list []T) (Response, error) {
	text := r.URL.Query().Get("limit")
	if text == "" {
		return Response{Body: list}, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return Response{}, badInput("such as ?limit=20", "limit must be a positive number, not %.32q", text)
	}
	return firstOf(list, n), nil
}

// firstOf responds with the first n entries of a list, and with the number of the others.
func firstOf[T any](list []T, n int) Response {
	n = min(n, len(list))
	return Response{Body: list[:n], Omitted: wire.Omitted{More: len(list) - n}}
}

// aging wraps the handler of a list whose oldest entries the state discards, so that the response says so.
func (s *Server) aging(h Handler, completeSince func(*fsm.State) int64) Handler {
	return func(r *Request) (Response, error) {
		resp, err := h(r)
		resp.Omitted.Before = wire.FormatMillis(completeSince(s.state()))
		return resp, err
	}
}
