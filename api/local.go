package api

import (
	"bytes"
	"net/http"
	"net/url"
)

// GetLocal serves a GET of another path on this member, with the client's permissions, and returns the response body.
func (r *Request) GetLocal(path string) ([]byte, error) {
	get := r.Clone(withinLane(r.Context()))
	get.Method = http.MethodGet
	get.URL = &url.URL{Path: path}
	get.RequestURI = path
	get.Header.Del("Accept")
	get.Header.Del("Accept-Encoding")
	get.Header.Set(viaHeader, "1.1 "+r.server.cfg.Self) // prevents forwarding to the leader
	w := &bufferedResponse{header: http.Header{}, status: http.StatusOK}
	r.server.ServeHTTP(w, get)
	if w.status != http.StatusOK {
		return nil, StatusError(w.status)
	}
	return w.Bytes(), nil
}

type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *bufferedResponse) Header() http.Header    { return w.header }
func (w *bufferedResponse) WriteHeader(status int) { w.status = status }
