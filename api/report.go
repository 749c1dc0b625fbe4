package api

import "roundtable/api/wire"

// getReport returns the record of a month, or of a range of days.
func (s *Server) getReport(r *Request) (Response, error) {
	snapshot := s.status.Snapshot()
	if snapshot.NoProducer() {
		return Response{}, badInput("ask the producers' cluster", "this cluster has no producer, so no slots are due")
	}
	query := r.URL.Query()
	period := wire.Period{Month: query.Get("month"), From: query.Get("from"), To: query.Get("to")}
	from, to, err := period.Days(snapshot.Now)
	if err != nil {
		return Response{}, badInput("use ?month=2026-12, or ?from=2026-12-14&to=2026-12-20", "%v", err)
	}
	return Response{Body: snapshot.Report(from, to)}, nil
}
