package public

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
)

// supportedPath lists a node's endpoints.
const supportedPath = "/v1/node/get_supported_apis"

// filterSupported filters a node's response to supportedPath down to the allowed paths. Errors pass through unchanged.
func (s *Server) filterSupported(resp response, allowed paths) response {
	if resp.status != http.StatusOK {
		return resp
	}
	defer resp.close()
	var list struct {
		APIs []string `json:"apis"`
	}
	body := resp.stream
	if body == nil {
		body = bytes.NewReader(resp.body)
	}
	if json.NewDecoder(io.LimitReader(body, maxBufferedResponse)).Decode(&list) != nil {
		return s.refuse(nodeFailed)
	}
	list.APIs = slices.DeleteFunc(list.APIs, func(path string) bool {
		_, ok := allowed[path]
		return !ok
	})
	text, _ := json.Marshal(list) // never fails
	return response{status: http.StatusOK, contentType: jsonType, body: text}
}
