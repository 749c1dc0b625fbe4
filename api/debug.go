package api

import (
	_ "embed" // for openapi.yaml
	"net/http"
	"net/http/pprof"
	"runtime"
	profiles "runtime/pprof"
	"strconv"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// openAPI is not generated; tests check the routes and responses against it.
//
//go:embed openapi.yaml
var openAPI []byte

func getOpenAPI(*Request) (Response, error) {
	return Response{Body: rawBody{"application/yaml", openAPI}}, nil
}

func (s *Server) getVersion(*Request) (Response, error) {
	return Response{Body: wire.Version{Version: s.cfg.Version, Go: runtime.Version(), EntryVersion: fsm.EntryVersion}}, nil
}

const maxProfile = 5 * time.Minute

// getProfile serves runtime profiles for go tool pprof.
func getProfile(w http.ResponseWriter, r *Request) error {
	name := r.PathValue("name")
	if err := checkProfileSeconds(name, r.URL.Query().Get("seconds")); err != nil {
		return err
	}
	setWriteDeadline(w, maxProfile+writeTimeout)
	switch name {
	case "cmdline":
		pprof.Cmdline(w, r.Request)
	case "profile":
		pprof.Profile(w, r.Request)
	case "symbol":
		pprof.Symbol(w, r.Request)
	case "trace":
		pprof.Trace(w, r.Request)
	default:
		if name != "" && profiles.Lookup(name) == nil {
			return unknownPath("there is no such profile", "GET /debug/pprof/ lists them")
		}
		pprof.Index(w, r.Request)
	}
	return nil
}

// checkProfileSeconds refuses a sampling time that is too long, or that package pprof would not understand.
func checkProfileSeconds(profile, text string) error {
	if text == "" {
		return nil
	}
	const example = "such as ?seconds=30"
	if n, err := strconv.ParseFloat(text, 64); err != nil || !(n > 0) || n > maxProfile.Seconds() { // refuses NaN, too
		return badInput(example, "seconds must be a number up to %v, not %.32q", maxProfile.Seconds(), text)
	}
	if _, err := strconv.Atoi(text); err != nil && profile != "trace" {
		return badInput(example, "seconds must be a whole number, except for a trace, not %.32q", text)
	}
	return nil
}
