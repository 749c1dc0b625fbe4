package support

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/redact"
)

const (
	memberTimeout = 3 * time.Second // below the client's timeout, so the client learns which member is not responding
)

// documents are the responses that go into a bug report, by file name. Job definitions are omitted, since they may
// contain private data.
var documents = [][2]string{
	{"version.json", "/version"}, {"status.json", "/cluster"}, {"history.json", "/cluster/history"},
	{"lease.json", "/cluster/lease"}, {"round.json", "/cluster/round"}, {"raft.json", "/cluster/raft"},
	{"operations.json", "/cluster/operations"}, {"metrics.txt", "/metrics"},
}

type server struct {
	api.Config
	log *Log
}

// Extension returns the log and support routes, which work without a leader.
func (l *Log) Extension(c api.Config) api.Extension {
	s := server{c, l}
	return api.Extension{Name: "support", Routes: []api.Route{
		{
			Method: http.MethodGet, Path: "/cluster/members/:id/logs", Role: wire.Operate, Peers: true, Handle: s.getLogs,
			Query: []string{"after", "last", "since", "level", "source", "wait"},
		},
		{
			Method: http.MethodGet, Path: "/cluster/members/:id/support", Role: wire.Operate, Peers: true,
			Handle: s.getSupport,
		},
	}}
}

func (s server) getLogs(r *api.Request) (api.Response, error) {
	q, err := parseQuery(r)
	if err != nil {
		return api.Response{}, err
	}
	wait, err := r.Wait()
	if err != nil {
		return api.Response{}, err
	}
	var page wire.LogPage
	if r.PathValue("id") != s.Self {
		err = s.forward(r, wait, &page)
	} else {
		ctx, cancel := context.WithTimeout(r.Context(), wait)
		defer cancel()
		if wait > 0 {
			r.Await(func() { s.log.await(ctx, q.After) })
		}
		redact.Refresh()
		page = s.log.Page(q)
	}
	return api.Response{Body: page, Omitted: page.Omitted}, cmp.Or(err, r.Recheck())
}

func (s server) getSupport(r *api.Request) (api.Response, error) {
	var files []wire.SupportFile
	if r.PathValue("id") != s.Self {
		err := s.forward(r, 0, &files)
		return api.Response{Body: files}, err
	}
	redact.Refresh()
	state, _ := s.Cluster.View()
	files = append(s.log.ConfigFiles(), s.log.optionsFile("overlay.ini", state.Cluster.Overlay, nil))
	for _, d := range documents {
		text, err := r.GetLocal(d[1])
		files = append(files, s.log.file(d[0], string(text), err))
	}
	return api.Response{Body: files}, nil
}

func (s server) forward(r *api.Request, wait time.Duration, into any) error {
	state, _ := s.Cluster.View()
	id := r.PathValue("id")
	member, known := state.Members[id]
	if !known || r.Forwarded() {
		return &wire.Error{
			Status: http.StatusNotFound, Code: fsm.ErrMember.Rule, Hint: fsm.ErrMember.Hint,
			Message: fmt.Sprintf("no such member: %.64q", id),
		}
	}
	if err := r.GetFromMember(member.API, memberTimeout+wait, into); err != nil {
		return &wire.Error{
			Status: http.StatusServiceUnavailable, Code: wire.CodeMemberUnreachable,
			Message: fmt.Sprintf("%s cannot reach %s: %v", s.Self, id, err),
			Hint:    "run the command on its host, where it works without a running manager",
		}
	}
	return nil
}

func parseQuery(r *api.Request) (q Query, err error) {
	values := r.URL.Query()
	invalid := func(name, want string) (Query, error) {
		return q, &wire.Error{
			Status: http.StatusBadRequest, Code: wire.CodeBadInput, Hint: "see: roundtable logs --help",
			Message: fmt.Sprintf("%s must be %s, not %.32q", name, want, values.Get(name)),
		}
	}
	if q.After, err = strconv.ParseInt(cmp.Or(values.Get("after"), "0"), 10, 60); err != nil || q.After < 0 {
		return invalid("after", `a page's "next" value`)
	}
	if q.Last, err = strconv.Atoi(cmp.Or(values.Get("last"), "0")); err != nil || q.Last < 0 {
		return invalid("last", "a number of lines")
	}
	if since := values.Get("since"); since != "" {
		if q.Since, err = time.Parse(time.RFC3339, since); err != nil {
			return invalid("since", "a time in RFC 3339 format")
		}
	}
	q.Level = values.Get("level")
	if q.Level != "" && !slices.Contains(levels, q.Level) {
		return invalid("level", "debug, info, warn or error")
	}
	q.Source = values.Get("source")
	if !slices.Contains([]string{"", wire.SourceManager, wire.SourceNodeos}, q.Source) {
		return invalid("source", "manager or nodeos")
	}
	return q, nil
}
