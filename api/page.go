package api

import (
	"errors"
	"net/http"
	"strings"

	"roundtable/web"
)

// sessionRequest is the body of POST /session.
type sessionRequest struct {
	Token string `json:"token"`
}

// pageRoutes are those that only the page needs.
func (s *Server) pageRoutes() []route {
	return []route{
		{http.MethodGet, "/", None, []string{anything}, false, nil, s.getPage},
		{http.MethodGet, "/page/:name", None, []string{anything}, false, nil, s.getPageFile},
		{http.MethodGet, "/session", Read, nil, false, s.getSession, nil},
		{http.MethodPost, "/session", None, nil, true, nil, s.postSession},
		{http.MethodDelete, "/session", None, nil, false, nil, s.deleteSession},
	}
}

// getPage is the page for a browser; a program is told where to begin.
func (s *Server) getPage(w http.ResponseWriter, r *http.Request) error {
	shown(w, writeTime)
	if web.Wanted(r) && web.Serve(w, r, "") {
		return nil
	}
	w.Header().Add("Vary", "Accept")
	write(w, http.StatusOK, map[string]string{"name": "roundtable", "cluster": "/cluster", "description": "/openapi.yaml", "page": "open this address in a browser"})
	return nil
}

func (s *Server) getPageFile(w http.ResponseWriter, r *http.Request) error {
	shown(w, writeTime)
	if !web.Serve(w, r, r.PathValue("name")) {
		return &Error{Status: http.StatusNotFound, Code: "unknown_path", Message: "the page has no such file", Hint: "open / in a browser"}
	}
	return nil
}

func (s *Server) getSession(r *http.Request) (answer, error) {
	who := callOf(r).who
	return answer{body: Session{who.Actor, who.Role, len(r.Header["Authorization"]) == 0 && sessionToken(r) != ""}}, nil
}

// postSession takes a token from the page's form and has the browser keep it, where no script can read it.
func (s *Server) postSession(w http.ResponseWriter, r *http.Request) error {
	var body sessionRequest
	if err := decode(r, &body); err != nil {
		return err
	}
	token := strings.TrimSpace(body.Token) // as it was copied
	r.Header["Authorization"] = []string{"Bearer " + token}
	who, err := s.identify(r)
	var refusal *Error
	if errors.As(err, &refusal) {
		return s.slowed(r, refusal)
	}
	if err != nil {
		return err
	}
	byToken := strings.HasPrefix(who.Actor, "token:") // a sandbox and the manager's own socket need none, and did not look at it
	if byToken {
		http.SetCookie(w, cookie(r, token, 0))
	}
	write(w, http.StatusOK, Session{who.Actor, who.Role, byToken})
	return nil
}

// deleteSession has the browser forget the token, which stays good.
func (s *Server) deleteSession(w http.ResponseWriter, r *http.Request) error {
	http.SetCookie(w, cookie(r, "", -1))
	write(w, http.StatusOK, struct{}{})
	return nil
}

// cookie keeps a token until the browser is closed. The prefix has the browser refuse one that another host of the domain, or a page without TLS,
// would put in its place.
func cookie(r *http.Request, token string, age int) *http.Cookie {
	return &http.Cookie{Name: cookieName(r), Value: token, Path: "/", MaxAge: age, HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode}
}

func cookieName(r *http.Request) string {
	if r.TLS != nil {
		return "__Host-roundtable"
	}
	return "roundtable"
}

// sessionToken is the token that the page's browser keeps; "" for none.
func sessionToken(r *http.Request) string {
	c, err := r.Cookie(cookieName(r))
	if err != nil {
		return ""
	}
	return c.Value
}
