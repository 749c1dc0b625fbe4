package api

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"roundtable/api/wire"
	"roundtable/web"
)

// getPage serves the web page to a browser, and the API's entry points to any other client.
func getPage(w http.ResponseWriter, r *Request) error {
	setWriteDeadline(w, writeTimeout)
	if web.Wanted(r.Request) && web.Serve(w, r.Request, "") {
		return nil
	}
	w.Header().Add("Vary", "Accept")
	write(w, http.StatusOK, map[string]string{
		"name": "roundtable", "cluster": "/cluster", "description": "/openapi.yaml",
		"page": "open this address in a browser",
	})
	return nil
}

func getPageFile(w http.ResponseWriter, r *Request) error {
	setWriteDeadline(w, writeTimeout)
	if !web.Serve(w, r.Request, r.PathValue("name")) {
		return unknownPath("the page has no such file", "open / in a browser")
	}
	return nil
}

func getSession(r *Request) (Response, error) {
	login := len(r.Header["Authorization"]) == 0 && sessionToken(r.Request) != ""
	return Response{Body: wire.Session{Actor: r.client.Actor, Role: r.client.Role, Login: login}}, nil
}

// postSession checks the token from the page's form and stores it in a cookie that scripts cannot read.
func (s *Server) postSession(w http.ResponseWriter, r *Request) error {
	var body wire.SessionRequest
	if err := r.Decode(&body); err != nil {
		return err
	}
	token := strings.TrimSpace(body.Token) // it was probably pasted
	r.Header["Authorization"] = []string{"Bearer " + token}
	client, err := s.identify(r.Request)
	if err == nil {
		err = authorize(client, wire.Read) // a worker's token cannot view the page
	}
	if err != nil {
		return s.throttleFailure(r.Request, err)
	}
	login := !client.OnHost // in a sandbox and on the local socket the token was not checked
	if login {
		http.SetCookie(w, sessionCookie(r.Request, cookieNames(r.Request)[0], token, 0))
	}
	write(w, http.StatusOK, wire.Session{Actor: client.Actor, Role: client.Role, Login: login})
	return nil
}

// deleteSession clears the cookie. The token stays valid.
func deleteSession(w http.ResponseWriter, r *Request) error {
	for _, name := range cookieNames(r.Request) {
		if _, err := r.Cookie(name); err == nil {
			http.SetCookie(w, sessionCookie(r.Request, name, "", -1))
		}
	}
	write(w, http.StatusOK, struct{}{})
	return nil
}

func sessionCookie(r *http.Request, name, token string, maxAge int) *http.Cookie {
	return &http.Cookie{
		Name: name, Value: token, Path: "/", MaxAge: maxAge,
		HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode,
	}
}

// cookieNames returns the session cookie's name, followed by the name that older versions used. Browsers share cookies
// between the ports of a host, so the name includes the port in case another cluster runs there. The __Host- prefix
// keeps sibling hosts and non-TLS pages from replacing the cookie.
func cookieNames(r *http.Request) []string {
	name := "roundtable"
	if r.TLS != nil {
		name = "__Host-" + name
	}
	port := (&url.URL{Host: r.Host}).Port()
	return []string{name + "-" + cmp.Or(port, "default"), name}
}

func sessionToken(r *http.Request) string {
	for _, name := range cookieNames(r) {
		if c, err := r.Cookie(name); err == nil {
			return c.Value
		}
	}
	return ""
}
