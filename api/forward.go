package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/logkey"
)

// viaHeader marks a forwarded request (RFC 9110, 7.6.3), which is never forwarded again.
const viaHeader = "Via"

// forwardToLeader returns the leader's response to a GET, because only the leader knows why an operation or plan is
// blocked. It returns false if this member should respond itself.
func (r *Request) forwardToLeader() (Response, bool) {
	s := r.server
	id, _ := s.cfg.Cluster.Leader()
	leader, known := s.state().Members[id]
	if !known || id == s.cfg.Self || r.Forwarded() {
		return Response{}, false
	}
	text, err := r.getFromMember(leader.API, r.URL.EscapedPath(), memberTimeout)
	r.returnToLane()
	if err != nil {
		s.cfg.Log.Debug("cannot forward to the leader; responding locally", "leader", id, logkey.Err, err)
		return Response{}, false
	}
	return Response{Body: rawBody{jsonType, text}}, true
}

// Forwarded reports whether another member sent the request on a client's behalf. Such a request is answered locally.
// A reverse proxy may add the same header, so the header counts only if it names a member or comes from one.
func (r *Request) Forwarded() bool {
	via := r.Header.Get(viaHeader)
	if via == "" {
		return false
	}
	first, _, _ := strings.Cut(via, ",")
	sender := strings.TrimPrefix(first, "1.1 ")
	_, isMember := r.server.state().Members[sender]
	return isMember || sender == r.server.cfg.Self || r.client.Member != ""
}

// StatusError is the HTTP status of a member's unsuccessful response.
type StatusError int

// Error returns the status code and its text.
func (e StatusError) Error() string {
	return fmt.Sprintf("it answered %d %s", int(e), http.StatusText(int(e)))
}

// GetFromMember forwards r, a GET, to another member's API and decodes the response. It is safe for concurrent use.
func (r *Request) GetFromMember(api string, timeout time.Duration, into any) error {
	text, err := r.getFromMember(api, r.URL.RequestURI(), timeout)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// getFromMember sends a GET to another member. It authenticates with this member's certificate or, in a loopback
// cluster without TLS, with the client's credentials.
func (r *Request) getFromMember(api, path string, timeout time.Duration) ([]byte, error) {
	r.leaveLane()
	cfg := &r.server.cfg
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(api, "/")+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set(viaHeader, "1.1 "+cfg.Self)
	if credentials := r.Header.Get("Authorization"); credentials != "" && req.URL.Scheme == "http" {
		req.Header.Set("Authorization", credentials)
	}
	resp, err := cfg.Client.Do(req)
	switch urlErr, ok := errors.AsType[*url.Error](err); {
	case ok && urlErr.Timeout():
		return nil, fmt.Errorf("no answer in %s", timeout)
	case ok:
		return nil, urlErr.Err // without the URL, since callers name the member
	case err != nil:
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, StatusError(resp.StatusCode)
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxMemberResponse+1))
	if err == nil && len(text) > maxMemberResponse {
		err = fmt.Errorf("its response is larger than %d bytes", maxMemberResponse)
	}
	return text, err
}

// AskMember posts a JSON request to a manager's API and decodes the response. An error response is returned as a
// *wire.Error.
func AskMember(ctx context.Context, client *http.Client, api, path string, body, into any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(api, "/")+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", jsonType)
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, err = io.ReadAll(io.LimitReader(resp.Body, maxMemberResponse)); err != nil {
		return err
	}
	if resp.StatusCode == http.StatusOK {
		return json.Unmarshal(text, into)
	}
	var failed wire.ErrorBody
	if err := json.Unmarshal(text, &failed); err != nil || failed.Error == nil {
		return fmt.Errorf("it answered %s", resp.Status)
	}
	failed.Error.Status = resp.StatusCode
	return failed.Error
}
