package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"roundtable/api/wire"
	"roundtable/cluster"
)

func (s *Server) router() http.Handler {
	e := echo.New()
	e.HideBanner = true
	e.HidePort = true
	e.HTTPErrorHandler = func(err error, c echo.Context) {
		if errors.Is(err, echo.ErrNotFound) && isHealthPath(c.Request().URL.Path) {
			err = unknownHealthCheck()
		}
		s.writeError(c.Response(), c.Request(), err)
	}
	e.Pre(acceptManageosPaths)
	e.Use(s.countRequests())
	for _, rt := range s.routes {
		e.Add(rt.Method, rt.Path, s.serve(rt))
		if rt.Method != http.MethodGet {
			continue
		}
		e.Add(http.MethodHead, rt.Path, s.serve(rt))
		if isHealthPath(rt.Path) { // HAProxy's checks default to OPTIONS, which echo would always answer with 204
			e.Add(http.MethodOptions, rt.Path, s.serve(rt))
		}
	}

	// A page from another site, open in an operator's browser, must not be able to change the cluster.
	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.writeError(w, r, s.crossOrigin(r, "the request comes from another site's page",
			"use the roundtable command, or a page served by this address"))
	}))
	guarded := guard.Handler(e)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.checkSandboxHost(r); err != nil {
			s.writeError(w, r, err)
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

// acceptManageosPaths rewrites the paths of manageos (a variant of node-manager) to /v1/NAME before routing, so that
// the same roles and checks apply.
func acceptManageosPaths(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) error {
		u := c.Request().URL
		if name, ok := strings.CutPrefix(u.Path, "/v1/nodeos/"); ok && !strings.Contains(name, "/") {
			u.Path = "/v1/" + name
		} else if u.Path == "/v1/manageos/backup" {
			u.Path = "/v1/backup"
		}
		return next(c)
	}
}

func isHealthPath(path string) bool { return strings.HasPrefix(path, "/health") }

func (s *Server) crossOrigin(r *http.Request, message, hint string) error {
	e := newError(http.StatusForbidden, wire.CodeCrossOrigin, message, hint)
	return s.throttleFailure(r, reject(reasonCrossOrigin, e))
}

// serve wraps a route's handler with the checks that all requests go through.
func (s *Server) serve(rt Route) echo.HandlerFunc {
	if rt.Cached {
		rt.Handle = s.cached(rt.Handle)
	}
	return func(c echo.Context) (err error) {
		defer func() {
			if p := recover(); p != nil {
				s.cfg.Log.Error("a request panicked",
					"method", rt.Method, "route", rt.Path, "panic", p, "stack", string(debug.Stack()))
				err = fmt.Errorf("panic: %v", p)
			}
		}()
		client, err := s.admit(c.Request(), rt)
		w := c.Response()
		r := &Request{server: s, client: client}
		r.Request = c.Request().WithContext(cluster.WithActor(c.Request().Context(), client.Actor))
		r.Pattern = rt.Path // logged instead of the path, which may contain a pasted secret
		c.SetRequest(r.Request)
		if err != nil {
			return err
		}
		for i, name := range c.ParamNames() {
			r.SetPathValue(name, c.ParamValues()[i])
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		if err := rt.formToQuery(r); err != nil {
			return err
		}
		if err := rt.checkInput(r); err != nil {
			return err
		}
		if rt.stream != nil {
			return rt.stream(w, r)
		}
		resp, err := rt.respond(r)
		if err != nil {
			return err
		}
		if resp.Location != "" {
			w.Header().Set("Location", resp.Location)
		}
		wire.WriteOmitted(w.Header(), resp.Omitted)
		write(w, max(resp.Status, http.StatusOK), resp.Body)
		return nil
	}
}

func (s *Server) admit(r *http.Request, rt Route) (Identity, error) {
	if rt.Role == wire.None { // a bad token must not fail a health check
		anonymous := Identity{Role: wire.None}
		return anonymous, s.checkRate(r, anonymous, rt.Role)
	}
	client, err := s.identify(r)
	if err := s.checkRate(r, client, rt.Role); err != nil {
		return client, err
	}
	if err == nil && (!rt.Peers || client.Member == "") {
		err = authorize(client, rt.Role)
	}
	return client, s.throttleFailure(r, err)
}

// formToQuery moves form fields, as in `curl -d sync=true`, into the query. It applies only to the routes below /v1/,
// because node-manager accepts its parameters in either place.
func (rt Route) formToQuery(r *Request) error {
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if !strings.HasPrefix(rt.Path, "/v1/") || len(rt.Query) == 0 || media != "application/x-www-form-urlencoded" {
		return nil
	}
	form, err := io.ReadAll(r.Body)
	if err != nil {
		return badInput("send the parameters in the query", "the form could not be read: %v", err)
	}
	u := *r.URL
	u.RawQuery += "&" + string(form)
	r.URL = &u
	return nil
}

// checkInput refuses parameters or a body that the route does not declare.
func (rt Route) checkInput(r *Request) error {
	if slices.Contains(rt.Query, anyQuery) {
		return nil
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return badInput("percent-encode everything but letters and digits", "the query is not well-formed: %v", err)
	}
	hint := "this path takes no parameters"
	if len(rt.Query) > 0 {
		hint = "the parameters are: " + strings.Join(rt.Query, ", ")
	}
	for name, values := range q {
		switch {
		case !slices.Contains(rt.Query, name):
			return badInput(hint, "unknown parameter %.64q", name)
		case len(values) > 1:
			return badInput(hint, "the parameter %q is given %d times", name, len(values))
		}
	}
	if rt.Body || r.ContentLength == 0 {
		return nil
	}
	// A mutating request may always send {} as its body, so that a caller need not know which routes have fields.
	body, err := io.ReadAll(r.Body)
	if err != nil || (len(body) > 0 && (rt.Method == http.MethodGet || !emptyObjectPattern.Match(body))) {
		return badInput("send it without a body", "%s %s takes no body", r.Method, rt.Path)
	}
	return nil
}

// emptyObjectPattern matches the bodies that Request.Decode treats as an empty object.
var emptyObjectPattern = regexp.MustCompile(`^\s*(\{\s*\}\s*)?$`)

// rawBody is a response body that is already encoded.
type rawBody struct {
	contentType string
	data        []byte
}

const (
	jsonType = "application/json"
	textType = "text/plain; charset=utf-8"
)

func encode(body any) rawBody {
	switch body := body.(type) {
	case rawBody:
		return body
	case string:
		return rawBody{textType, []byte(body + "\n")}
	}
	b, err := json.Marshal(body)
	if err != nil {
		panic(err) // a bug in the handler, which serve turns into a 500
	}
	return rawBody{jsonType, append(b, '\n')}
}

// write sends a response. Write errors are ignored: they only mean that the client is gone.
func write(w http.ResponseWriter, status int, body any) {
	setWriteDeadline(w, writeTimeout)
	w.Header().Set("Cache-Control", "no-store")
	if status == http.StatusNoContent {
		w.WriteHeader(status)
		return
	}
	raw := encode(body)
	w.Header().Set("Content-Type", raw.contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(raw.data))) // avoids chunked encoding
	w.WriteHeader(status)
	_, _ = w.Write(raw.data)
}

func setWriteDeadline(w http.ResponseWriter, d time.Duration) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d)) // fails only for a test's recorder
}
