package support

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/internal/redact"
)

const (
	memberTimeout = 3 * time.Second // less than a client waits, so that it learns who did not answer
)

// documents are the responses that go into a bug report, by file name. Jobs' definitions may have private data.
var documents = [][2]string{
	{"version.json", "/version"}, {"status.json", "/cluster"}, {"history.json", "/cluster/history"},
	{"lease.json", "/cluster/lease"}, {"round.json", "/cluster/round"}, {"raft.json", "/cluster/raft"},
	{"operations.json", "/cluster/operations"}, {"metrics.txt", "/metrics"},
}

type server struct {
	api.Config
	log *Log
}

// Extension returns the routes. They need no leader.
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
		s.log.await(ctx, q.After)
		redact.Refresh()
		page = s.log.Page(q)
	}
	return api.Response{Body: page}, cmp.Or(err, r.Recheck())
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
