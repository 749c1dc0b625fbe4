package api

import (
	"io"
	"mime"
	"net/http"
	"strings"
)

// formToQuery moves a form's fields into the query, as in `curl -d sync=true`: node-manager takes its parameters in
// either place. Only its routes, those below /v1/, do so.
func (rt route) formToQuery(r *http.Request) error {
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if !strings.HasPrefix(rt.path, "/v1/") || len(rt.query) == 0 || media != "application/x-www-form-urlencoded" {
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
