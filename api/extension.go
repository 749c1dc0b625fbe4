package api

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/internal/hint"
)

// Extension is what a feature adds to the API. Only Name is required. New refuses a name, route, alert code or metric
// that is already in use.
type Extension struct {
	Name   string
	Routes []Route
	// Alerts declares the feature's alert codes and the rule that raises them. They appear wherever built-in alerts do.
	Alerts status.Rule
	// Metrics must describe every metric that it collects, and must not block.
	Metrics prometheus.Collector
}

// Route is one endpoint. Before it calls Handle, the server authenticates the client, checks its role and rate limits,
// and refuses parameters or a body that the route does not declare.
type Route struct {
	Method string    // GET (which also serves HEAD), POST, PUT, PATCH or DELETE
	Path   string    // a segment :name matches any value, which Request.PathValue returns
	Role   wire.Role // the minimum role; required, so a public route must specify wire.None
	Peers  bool      // members may call it on a client's behalf, regardless of Role; see Request.GetFromMember
	Query  []string  // the accepted parameters
	Body   bool      // the route accepts a JSON object; see Request.Decode
	Cached bool      // the response depends only on the URL, the role, the state, the reports and the time
	Handle Handler

	stream func(http.ResponseWriter, *Request) error // replaces Handle if the route writes its own response
}

// Handler serves a request. It may block until the request's context is done, a GET only in Request.Await. A
// *wire.Error is sent unchanged and an *fsm.Refusal as 409; an unknown error is logged and sent as 500, without its
// text.
type Handler func(*Request) (Response, error)

// Response is the result of a Handler.
type Response struct {
	Status   int    // defaults to 200
	Location string // the Location header, if any
	Body     any    // a string is sent as a line of text, anything else as JSON; omitted for status 204

	Omitted wire.Omitted // what a list in Body leaves out
}

// checkExtensions refuses extensions that are incomplete, or whose names or routes conflict.
func checkExtensions(extensions []Extension, builtIn []Route) error {
	names := map[string]bool{}
	taken := slices.Clone(builtIn)
	for _, e := range extensions {
		if e.Name == "" || names[e.Name] {
			return fmt.Errorf("api: extension %q: the name is empty or already in use", e.Name)
		}
		names[e.Name] = true
		for _, rt := range e.Routes {
			if err := rt.validate(taken); err != nil {
				return fmt.Errorf("api: extension %q: route %s: %w", e.Name, rt.name(), err)
			}
			taken = append(taken, rt)
		}
	}
	return nil
}

func (rt Route) name() string { return rt.Method + " " + rt.Path }

func (rt Route) validate(others []Route) error {
	methods := []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
	switch {
	case !slices.Contains(methods, rt.Method):
		return fmt.Errorf("the method must be one of %s", strings.Join(methods, ", "))
	case !strings.HasPrefix(rt.Path, "/") || strings.ContainsAny(strings.ReplaceAll(rt.Path, "/:", "/"), "*:?"):
		return errors.New("the path must start with /, and each segment must be a literal or a :name")
	case !hasRole(wire.Admin, rt.Role) && rt.Role != wire.Peer && rt.Role != wire.Host:
		return hint.With(fmt.Errorf("the role %q is missing or unknown", rt.Role), "use wire.None for a public route")
	case rt.Handle == nil:
		return errors.New("the handler is missing")
	}
	if i := slices.IndexFunc(others, rt.overlaps); i >= 0 {
		return fmt.Errorf("it conflicts with %s", others[i].name())
	}
	return nil
}

// overlaps reports whether a request could match both routes. The router would silently pick one and apply its role.
func (rt Route) overlaps(other Route) bool {
	sameSegment := func(a, b string) bool {
		if a == "" || b == "" {
			return a == b
		}
		return a == b || a[0] == ':' || b[0] == ':'
	}
	return rt.Method == other.Method &&
		slices.EqualFunc(strings.Split(rt.Path, "/"), strings.Split(other.Path, "/"), sameSegment)
}
