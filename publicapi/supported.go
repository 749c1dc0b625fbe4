package publicapi

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
)

// supportedPath lists a node's endpoints.
const supportedPath = "/v1/node/get_supported_apis"

// supported reduces a node's answer to supportedPath to the paths that pass. An error of the node stays as it is.
func (s *Server) supported(a answer, open paths) answer {
	if a.status != http.StatusOK {
		return a
	}
	defer a.close()
	var list struct {
		APIs []string `json:"apis"`
	}
	body := a.stream
	if body == nil {
		body = bytes.NewReader(a.body)
	}
	if json.NewDecoder(io.LimitReader(body, smallAnswer)).Decode(&list) != nil {
		return s.refuse(broken)
	}
	list.APIs = slices.DeleteFunc(list.APIs, func(path string) bool {
		_, ok := open[path]
		return !ok
	})
	text, _ := json.Marshal(list) // never fails
	return answer{status: http.StatusOK, kind: jsonType, body: text}
}
