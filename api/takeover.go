package api

import "net/http"

// takeoverRequest is the body of POST /cluster/takeover.
type takeoverRequest struct{}

// postTakeover grants the lease although the account produced elsewhere lately.
func (s *Server) postTakeover(r *http.Request) (answer, error) {
	var body takeoverRequest
	if err := decode(r, &body); err != nil {
		return answer{}, err
	}
	index, err := s.change(r, body, s.cfg.Control.TakeOver)
	return answer{body: TakenOver{index, s.glance().lease()}}, err
}
