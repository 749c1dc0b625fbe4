package reading

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"roundtable/api"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/panics"
)

// The files monitor*.go provide the routes, alerts and metrics for readers. All members must raise the same alerts, so
// these derive from the members' reports. The metrics cover only the local reader.

// memberTimeout limits a request to another member. It is shorter than the client's timeout.
const memberTimeout = 3 * time.Second

// Extension returns what readers add to the API of every member. local returns the state of this member's reader
// without blocking, and is nil on other members.
func Extension(c api.Config, local func() wire.Reader) api.Extension {
	s := server{self: c.Self, cluster: c.Cluster, local: local}
	return api.Extension{
		Name: "readers",
		Routes: []api.Route{
			{Method: http.MethodGet, Path: "/cluster/readers", Role: wire.Read, Handle: s.all},
			{Method: http.MethodGet, Path: "/v1/reader", Role: wire.Read, Handle: s.own},
		},
		Alerts: rule(), Metrics: collector{local},
	}
}

type server struct {
	self    string
	cluster api.Cluster
	local   func() wire.Reader
}

func (s server) own(*api.Request) (api.Response, error) {
	if s.local == nil {
		return api.Response{}, &wire.Error{
			Status: http.StatusNotFound, Code: wire.CodeNoReader, Message: s.self + " is not a reader",
			Hint: "GET /cluster/readers lists the readers",
		}
	}
	return api.Response{Body: s.ownState()}, nil
}

func (s server) ownState() wire.Reader {
	r := s.local()
	r.Member = s.self
	return r
}

// all queries each reader directly, because gossip only has room for a summary.
func (s server) all(r *api.Request) (api.Response, error) {
	state, _ := s.cluster.View()
	ids := slices.DeleteFunc(state.MemberIDs(), func(id string) bool { return !state.Members[id].Reader })
	list := make([]wire.Reader, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			defer panics.Recover(r.Context())
			list[i] = wire.Reader{Member: id, State: wire.ReaderUnknown} // kept if the request panics
			var err error
			if list[i], err = s.fetchStatus(r, state.Members[id]); err != nil {
				list[i] = wire.Reader{
					Member: id, State: wire.ReaderUnknown, Error: "cannot ask " + id + ": " + err.Error(),
					Hint: "roundtable status",
				}
			}
		})
	}
	wg.Wait()
	return api.Response{Body: list}, nil
}

func (s server) fetchStatus(r *api.Request, m fsm.Member) (wire.Reader, error) {
	var list []wire.Reader
	switch {
	case m.ID == s.self && s.local != nil:
		return s.ownState(), nil
	case m.ID == s.self: // this member restarted, and its record is stale
	case r.Forwarded():
		return wire.Reader{}, errors.New("the request has already been forwarded")
	default:
		if err := r.GetFromMember(m.API, memberTimeout, &list); err != nil {
			return wire.Reader{}, err
		}
	}
	if i := slices.IndexFunc(list, func(v wire.Reader) bool { return v.Member == m.ID }); i >= 0 {
		return list[i], nil
	}
	return wire.Reader{}, errors.New("it is not running as a reader")
}
